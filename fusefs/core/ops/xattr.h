/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_XATTR_H
#define FUSEFS_CORE_OPS_XATTR_H

/* Declares the interface between the handlers for extended attributes (ops_xattr.c) and the source
 * files that implement individual attributes. */
#include <stdbool.h>
#include <stddef.h>

#include "fusefs/core/tree/inode.h"

struct ACL_vector;
struct buf;
struct core;
struct handle;
struct memfile;
struct op;
struct request;

/* Replies to a getxattr or listxattr whose buffer has the given size, and frees the text. A size of
 * 0 requests only the length. Defined in ops_xattr.c. */
void xattr_reply(struct request *r, int err, struct buf *take_text, size_t size);

/* Sets *exists to whether the directory has the attribute user.zk.data. Returns false if the
 * operation has been deferred until the znode is read. Defined in xattr_data.c. */
bool xattr_data_exists(struct request *r, const struct op *op, struct inode *dir, bool *exists);
/* These two functions handle getxattr and setxattr for user.zk.data. Defined in xattr_data.c. */
void xattr_data_get(struct request *r, const struct op *op, struct inode *dir);
void xattr_data_set(struct request *r, const struct op *op, struct inode *dir);

/* The next four functions are defined in xattr_acl.c. */
/* Gives the inode's znode the ACL, and replies. The caller frees what is left of the ACL. */
void xattr_acl_set(struct request *r, struct inode *inode, struct ACL_vector *take_acl);
/* Returns the handle through which the caller has written contents that are not stored, or NULL. */
struct handle *xattr_acl_find_writer(const struct request *r, const struct inode *inode);
/* Refuses a masked ACL for a file in memory, and returns the errno. */
int xattr_acl_refuse_masked(struct core *core, struct memfile *file, const struct ACL_vector *acl);
/* Returns true if the caller has failed to give the znode a stricter, masked ACL, and for a file
 * only once. tar goes on to write the file then, and cp -a to set a directory's data. */
bool xattr_acl_refuses_data(const struct request *r, struct inode *inode);

/* An extended attribute that describes the mount or a lock. Both `get` and `set` reply to the
 * request. */
struct xattr_local {
    const char *name;
    void (*get)(struct request *r, const struct op *op);
    void (*set)(struct request *r, const struct op *op); /* NULL if the attribute is read-only */
};

/* Returns the attribute with this name, or NULL if there is none. Defined in xattr_local.c. */
const struct xattr_local *xattr_local_find(const char *name);

/* Handles a getxattr of user.zk.check. Defined in xattr_check.c. */
void xattr_check_get(struct request *r, const struct op *op);
/* Handles a getxattr of user.zk.room. Defined in xattr_room.c. */
void xattr_room_get(struct request *r, const struct op *op);

/*
 * Turns the inode's znode into a directory (INODE_DIR) or a file (INODE_FILE), and replies. An
 * empty znode gets null data to become a directory, or zero-length data to become a file, so every
 * mount sees the change. A znode with data keeps its data, and changes its kind only on this mount.
 * The inode is replaced, which raises inotify events. Defined in set_kind.c.
 *
 * If the znode already has that kind, the request succeeds and changes nothing. Otherwise it fails
 * with EPERM if access_check_owner refuses the caller (access.h), and with ENOTEMPTY if the znode
 * has children. It fails with EBUSY for the root, and for turning a path that matches dirs= into a
 * file. It fails with ENOTDIR for turning an ephemeral znode with data into a directory.
 */
void xattr_kind_set(struct request *r, struct inode *inode, enum inode_kind kind);

#endif
