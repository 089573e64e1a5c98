/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_DENIAL_H
#define CTL_BASE_DENIAL_H

/*
 * Explains to the user why access to a path on a zkfs mount was denied. EACCES can come from the
 * znode's ACL or from the mode bits. ENOTDIR can also mean a denial, because the mount shows a
 * znode that it may not read as a file.
 */

/* Returns a message that explains why access to the absolute path failed with -EACCES or -ENOTDIR.
 * The caller frees the message. Returns NULL if the path is not on a zkfs mount or was not denied.
 * For any other error, returns NULL without accessing the mount. */
char *denial_describe(const char *path, int err);

#endif
