/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_COPY_H
#define CTL_INSTALL_COPY_H

/* Writes a content to a local disk with the right permissions, and removes the copy. */
#include <stdbool.h>
#include <sys/types.h>

#include "ctl/base/program.h"
#include "ctl/install/content.h"

/* Creates path, which must not exist, and syncs its files. What access does not decide, each file gets from its counterpart in
 * like: the mode, the owner and the ACL. Without a counterpart a file gets its own mode. In a directory a file loses what allowed does
 * not give to others, or to the default group. Returns -CTL_EOWNER if the process may not set an owner or a group. */
int copy_write(const struct content *c, const char *path, const char *like,
               const struct copy_access *access);

/* Creates a temporary copy that only this user can read. */
int copy_write_private(const struct content *c, const char *path);

/* Whether each file of the copy of c at path has what access asks for. */
bool copy_has_access(const struct content *c, const char *path, const struct copy_access *access);

/* rm -rf, which follows no link and enters no mount, even while another user changes the tree. Returns the last error. */
int copy_remove(const char *path);

#endif
