/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_TXN_OPS_H
#define SERVER_TREE_TXN_OPS_H

/* Splits a txn into its changes of single znodes. Pure. */
#include "common/proto/txn.h"

enum txn_op_kind { TXN_OP_CREATE, TXN_OP_DELETE, TXN_OP_SET_DATA, TXN_OP_SET_ACL };

/* Slices point into the encoded txn. */
struct txn_op {
    enum txn_op_kind kind;
    struct txn txn; /* the op alone, for data_tree_apply */
    struct slice path;
    struct slice data; /* create, setData */
    struct vec acl;    /* create, setACL */
    int32_t version;   /* setData, setACL: of the data or the ACL afterwards */
};

typedef void txn_op_fn(void *arg, const struct txn_op *op);

/* Calls fn for each change, in order. A failed multi has none. Nor has closeSession, whose effect depends on the tree. */
void txn_for_each_op(const struct txn *txn, txn_op_fn *fn, void *arg);

/* Whether one of the operations of a multi is an error, so that none of them applies. */
bool txn_ops_have_failed(struct vec txns);

#endif
