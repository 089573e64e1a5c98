/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_COPY_H
#define CTL_INSTALL_COPY_H

/* Writes a file or directory tree from memory to the local disk with the right permissions, and
 * removes such copies. */
#include <stdbool.h>
#include <sys/types.h>

#include "ctl/base/program.h"
#include "ctl/install/content.h"

/*
 * Writes c to `path`, which must not exist, and syncs the files. The mode and owner in `access`
 * take precedence. Otherwise each file takes its mode, owner and ACL from its counterpart below the
 * path `like`. A file without a counterpart gets the entry's `allowed` bits, limited by the umask.
 *
 * In a directory tree, a file's permissions for other users and for the default group are also
 * limited to the entry's `allowed` bits, unless `access` gives a mode. Returns -CTL_EOWNER if the
 * process may not set the owner or the group that `access` or the counterpart requires.
 */
int copy_write(const struct content *c, const char *path, const char *like,
               const struct copy_access *access);

/* Creates a temporary copy that only this user can read. */
int copy_write_private(const struct content *c, const char *path);

/* Returns true if every file in the copy of c at `path` has the mode and owner that `access`
 * specifies. */
bool copy_has_access(const struct content *c, const char *path, const struct copy_access *access);

/* Removes a file or directory tree, like rm -rf. The function never follows a symbolic link or
 * enters a mount, even if another user changes the tree meanwhile. Returns 0 or the last error. */
int copy_remove(const char *path);

#endif
