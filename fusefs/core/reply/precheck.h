/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_REPLY_PRECHECK_H
#define FUSEFS_CORE_REPLY_PRECHECK_H

/* Checks with which an operation on a znode or a control file begins. */
#include <fcntl.h>
#include <stdbool.h>

#include <fuse_lowlevel.h>

struct core;
struct inode;

/* Returns why nothing can be done now: EHOSTDOWN with offline=error and no server; else 0. */
int precheck_read(const struct core *core);

/* Returns the same for stat and listxattr, except on the root and control files: `ls -l .zk/session` always works. */
int precheck_attributes(const struct core *core, const struct inode *inode);

/* Returns the same for a change, which is EROFS on a read-only mount. */
int precheck_write(const struct core *core);

/* Returns the same for an open for write, which is EHOSTDOWN without a server, since the write could only fail at a
 * close that shells do not look at. */
int precheck_open_write(const struct core *core);

static inline bool open_is_for_writing(const struct fuse_file_info *fi)
{
    return (fi->flags & O_ACCMODE) != O_RDONLY;
}

#endif
