/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_FILE_ACCESS_H
#define CTL_PUBLISH_FILE_ACCESS_H

/* Keeps the files of a history from every reader who cannot read the published file. Paths are absolute, without symbolic links. */
#include "ctl/core/protection.h"

/* The caller frees out->acl, also after a failure. */
int file_access_read(const char *path, struct protection *out);
/* Gives an empty file of mode 0600 the owner, mode and ACL of the model. If the caller may not set the group, the mode stays. */
int file_access_set_like(int fd, const struct protection *model);
/* The same for a deleted file that is created again. If its ACL restricted nobody, it keeps that of the mount's acl=. */
int file_access_set_as_before(int fd, const struct protection *before);
/* Looks for a directory above the file that excludes a reader of a copy in dir. Sets stricter to its path, which the caller frees,
 * or to NULL. */
int file_access_find_stricter(const char *file, const char *dir, char **stricter);

#endif
