/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_REPLY_REPLY_H
#define FUSEFS_CORE_REPLY_REPLY_H

/*
 * Sends the FUSE replies that give the kernel an inode, an open file or a file's data. The request
 * must still be waiting for its reply. If the kernel does not accept a reply, the references that
 * the reply carried are released. The simpler replies are in step/request.h.
 */
#include <stddef.h>
#include <sys/stat.h>
#include <sys/types.h>

#include <fuse_lowlevel.h>

struct core;
struct handle;
struct inode;
struct request;

/* Replies to a LOOKUP with an entry that comes from attr_fill_entry. */
void reply_with_entry(struct request *r, const struct fuse_entry_param *e);

/* Replies with the entry of a newly created file or directory. If `opened` is not NULL, the reply
 * also contains the open file. */
void reply_with_created(struct request *r, const struct fuse_entry_param *e,
                        const struct fuse_file_info *opened);

/* Replies to an open with the handle h. If h is NULL because the file is gone, replies with ESTALE,
 * which makes the kernel look up the name again. */
void reply_with_handle(struct request *r, struct handle *h, const struct fuse_file_info *fi);

enum attr_use {
    ATTR_FOR_STAT, /* a GETATTR without a file descriptor */
    ATTR_FOR_FILE, /* a GETATTR with a file descriptor, for lseek or a cached read */
    /* The reply is for a SETATTR. The kernel always caches the attributes in such a reply, but does
     * not pass them to the calling program. */
    ATTR_FOR_SETATTR,
};

/* Replies with the inode's attributes, which the kernel may cache for `timeout` seconds. inode may
 * be NULL. */
void reply_with_attr(struct request *r, struct inode *inode, enum attr_use use, struct stat *attr,
                     double timeout);

/* Replies to a READ with up to len bytes of the file as h sees it, starting at the offset. */
void reply_with_data(struct request *r, struct handle *h, size_t len, off_t offset);

/* Handles the result of sending a directory entry to the kernel. If err is set, the kernel did not
 * take the lookup reference, so this function releases it. Otherwise the function invalidates the
 * entry's attributes if the inode has changed in the meantime. That is necessary because the kernel
 * ignores an invalidation that arrives before the entry. */
void reply_entry_sent(struct core *core, const struct fuse_entry_param *e, int err);

#endif
