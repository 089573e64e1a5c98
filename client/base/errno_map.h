/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_BASE_ERRNO_MAP_H
#define CLIENT_BASE_ERRNO_MAP_H

/*
 * ZooKeeper error -> errno: the only place where the two families meet (docs/mount/control-files.md shows the
 * same table). Pure.
 */

/* Beside libzookeeper's numbers; in all cases nothing was changed. */
enum {
    ZKC_OFFLINE = -1001,   /* the session timeout has passed without a server */
    ZKC_TOO_LARGE = -1002, /* the value and its path would not fit a request */
    ZKC_EPHEMERAL = -1003, /* it belongs to who made it, and cannot get another name */
    ZKC_NO_MEMORY = -1004, /* here */
    ZKC_WITHDRAWN = -1005, /* whoever wanted it has called it back: zkc_withdraw */
};

/* Returns the positive errno for a result of libzookeeper; 0 for ZOK. What is not in the table is EIO. */
int errno_from_zk(int rc);

/* Returns the same for a request about an inode that the kernel has. If its znode is gone that is ESTALE, for which the
 * kernel looks the name up again. */
int errno_of_inode(int rc);

#endif
