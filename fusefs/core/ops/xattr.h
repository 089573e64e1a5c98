/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_XATTR_H
#define FUSEFS_CORE_OPS_XATTR_H

/* What ops_xattr.c shares with the attributes that have files of their own. */
#include <stdbool.h>
#include <stddef.h>

#include "fusefs/core/tree/inode.h"

struct buf;
struct op;
struct request;

/* ops_xattr.c: answers a getxattr or listxattr whose buffer has this size; 0 asks for the length. Frees the text. */
void xattr_reply(struct request *r, int err, struct buf *take_text, size_t size);

/* xattr_data.c: finds out whether the directory has user.zk.data. False: the operation is deferred. */
bool xattr_data_exists(struct request *r, const struct op *op, struct inode *dir, bool *exists);
/* xattr_data.c: answers a getxattr or setxattr of it. */
void xattr_data_get(struct request *r, const struct op *op, struct inode *dir);
void xattr_data_set(struct request *r, const struct op *op, struct inode *dir);

/* An attribute of the mount or of a lock. Both functions answer the request. */
struct xattr_local {
    const char *name;
    void (*get)(struct request *r, const struct op *op);
    void (*set)(struct request *r, const struct op *op); /* NULL: read-only */
};

/* xattr_local.c: returns the attribute of this name, or NULL. */
const struct xattr_local *xattr_local_find(const char *name);

/* xattr_room.c: answers a getxattr of user.zk.room. */
void xattr_room_get(struct request *r, const struct op *op);

/* set_kind.c: makes the inode's znode an INODE_DIR or INODE_FILE, and answers. An empty znode gets null or empty data, which
 * every mount sees. One with data keeps them, and changes its kind on this mount only. EPERM: see access.h; ENOTEMPTY: it has children; EBUSY: it is
 * the root, or matches dirs=; ENOTDIR: an ephemeral cannot be a directory. The inode is replaced, which raises events. */
void xattr_kind_set(struct request *r, struct inode *inode, enum inode_kind kind);

#endif
