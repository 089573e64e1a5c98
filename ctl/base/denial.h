/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_DENIAL_H
#define CTL_BASE_DENIAL_H

/*
 * Explains a refusal on a mount. EACCES has two causes there, the znode's ACL and the mode bits. ENOTDIR can be a denial too,
 * because a znode that the mount may not read is shown as a file.
 */

/* Returns why access to the absolute path has failed with -EACCES or -ENOTDIR, for the caller to free. Returns NULL, without a
 * call on the mount, for another error; and NULL if the path is on no mount or was not denied. */
char *denial_describe(const char *path, int err);

#endif
