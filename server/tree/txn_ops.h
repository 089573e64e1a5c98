/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_TXN_OPS_H
#define SERVER_TREE_TXN_OPS_H

/* Splits a transaction into operations that each change a single znode. This module performs no
 * I/O. */
#include "common/proto/txn.h"

enum txn_op_kind { TXN_OP_CREATE, TXN_OP_DELETE, TXN_OP_SET_DATA, TXN_OP_SET_ACL };

/* A change to a single znode. The slices point into the encoded transaction. */
struct txn_op {
    enum txn_op_kind kind;
    struct txn txn; /* this operation as a transaction of its own, for data_tree_apply */
    struct slice path;
    struct slice data; /* set for create and setData */
    struct vec acl;    /* set for create and setACL */
    int32_t version;   /* the new data version after setData, or ACL version after setACL */
};

typedef void txn_op_fn(void *arg, const struct txn_op *op);

/* Calls fn for each change that the transaction makes to a znode, in order. It does not call fn for
 * a failed multi, or for closeSession, whose effect depends on the tree. */
void txn_for_each_op(const struct txn *txn, txn_op_fn *fn, void *arg);

/* Returns true if any operation of a multi is an error, in which case none of the operations is
 * applied. */
bool txn_ops_have_failed(struct vec txns);

#endif
