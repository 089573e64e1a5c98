/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_REPLY_PRECHECK_H
#define FUSEFS_CORE_REPLY_PRECHECK_H

/* Checks whether the state of the mount and its connection allows an operation. Operations on
 * znodes and on control files begin with these checks. */
#include <fcntl.h>
#include <stdbool.h>

#include <fuse_lowlevel.h>

struct core;
struct inode;

/* Returns EHOSTDOWN if the mount has the option offline=error and its session is offline or
 * uncertain (is_offline, is_uncertain). A brief disconnection is neither. Otherwise returns 0. */
int precheck_read(const struct core *core);

/* Returns 0 if stat or listxattr may proceed, or else the errno of precheck_read. The root and the
 * control files are always allowed, so that `ls -l .zk/session` always works. */
int precheck_attributes(const struct core *core, const struct inode *inode);

/* Returns EROFS if the mount is read-only or is being served from the disk cache. Otherwise returns
 * the result of precheck_read. */
int precheck_write(const struct core *core);

/* Returns 0 if a file may be opened for writing, or else an errno. In addition to the checks of
 * precheck_write, it returns EHOSTDOWN if the mount is offline, and EROFS if the session is
 * read-only. Without these checks the write would fail only at close, whose result shells
 * ignore. */
int precheck_open_write(const struct core *core);

static inline bool open_is_for_writing(const struct fuse_file_info *fi)
{
    return (fi->flags & O_ACCMODE) != O_RDONLY;
}

#endif
