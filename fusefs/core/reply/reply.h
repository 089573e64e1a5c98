/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_REPLY_REPLY_H
#define FUSEFS_CORE_REPLY_REPLY_H

/*
 * Replies that hand the kernel an inode, an open file or its bytes. The request has to be open. A reference that the kernel does
 * not take is released. step/request.h has the plain replies.
 */
#include <stddef.h>
#include <sys/stat.h>
#include <sys/types.h>

#include <fuse_lowlevel.h>

struct core;
struct handle;
struct inode;
struct request;

/* Answers a LOOKUP with an entry, of attr_fill_entry or one that says that there is no such name. */
void reply_with_entry(struct request *r, const struct fuse_entry_param *e);

/* Answers with the entry of what has been made; and with its open file, unless opened is NULL. */
void reply_with_created(struct request *r, const struct fuse_entry_param *e,
                        const struct fuse_file_info *opened);

/* Answers with the open file h. NULL: nothing is left to be opened, which makes the kernel look the name up again. */
void reply_with_handle(struct request *r, struct handle *h, const struct fuse_file_info *fi);

enum attr_use {
    ATTR_FOR_STAT,    /* a GETATTR without a descriptor */
    ATTR_FOR_FILE,    /* one with a descriptor, for lseek or a cached read */
    ATTR_FOR_SETATTR, /* the kernel applies them in any case, and shows them to nobody */
};

/* Answers with the inode's attributes, which the kernel may keep for so many seconds. inode may be NULL. */
void reply_with_attr(struct request *r, struct inode *inode, enum attr_use use, struct stat *attr,
                     double timeout);

/* Answers with what h has at this offset. */
void reply_with_data(struct request *r, struct handle *h, size_t len, off_t offset);

/* Takes in how an entry has reached the kernel. err: it has not taken the reference. Else the entry is compared with the inode
 * once more, because a change that came before the kernel had it found nothing there to be dropped. */
void reply_entry_sent(struct core *core, const struct fuse_entry_param *e, int err);

#endif
