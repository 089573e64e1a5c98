/* SPDX-License-Identifier: Apache-2.0 */
#include "server/tree/txn_ops.h"

static void visit(const struct txn *txn, txn_op_fn *fn, void *arg)
{
    const union txn_body *b = &txn->body;
    struct txn_op op = { .kind = TXN_OP_CREATE, .txn = *txn, .data = SLICE_NULL, .acl = VEC_NULL };
    switch (txn->hdr.type) {
    case OP_CREATE:
    case OP_CREATE2:
        op.path = b->create.path;
        op.data = b->create.data;
        op.acl = b->create.acl;
        break;
    case OP_CREATE_CONTAINER:
        op.path = b->container.path;
        op.data = b->container.data;
        op.acl = b->container.acl;
        break;
    case OP_CREATE_TTL:
        op.path = b->ttl.path;
        op.data = b->ttl.data;
        op.acl = b->ttl.acl;
        break;
    case OP_DELETE:
    case OP_DELETE_CONTAINER:
        op.kind = TXN_OP_DELETE;
        op.path = b->delete.path;
        break;
    case OP_SET_DATA:
    case OP_RECONFIG:
        op.kind = TXN_OP_SET_DATA;
        op.path = b->set_data.path;
        op.data = b->set_data.data;
        op.version = b->set_data.version;
        break;
    case OP_SET_ACL:
        op.kind = TXN_OP_SET_ACL;
        op.path = b->set_acl.path;
        op.acl = b->set_acl.acl;
        op.version = b->set_acl.version;
        break;
    default:
        return;
    }
    fn(arg, &op);
}

bool txn_ops_have_failed(struct vec txns)
{
    struct wire w;
    wire_init_vec(&w, txns);
    for (int32_t i = 0; i < txns.count; i++) {
        struct sub_txn sub;
        sub_txn_decode(&w, &sub);
        if (sub.type == OP_ERROR) {
            return true;
        }
    }
    return false;
}

void txn_for_each_op(const struct txn *txn, txn_op_fn *fn, void *arg)
{
    if (txn->hdr.type != OP_MULTI) {
        visit(txn, fn, arg);
        return;
    }
    struct vec txns = txn->body.multi.txns;
    if (txn_ops_have_failed(txns)) {
        return;
    }
    struct wire w;
    wire_init_vec(&w, txns);
    for (int32_t i = 0; i < txns.count; i++) {
        struct sub_txn sub;
        struct wire body;
        struct txn one = { .hdr = txn->hdr };
        sub_txn_decode(&w, &sub);
        wire_init(&body, sub.data.data, slice_size(sub.data));
        one.hdr.type = sub.type;
        if (txn_body_decode(sub.type, &body, &one.body)) {
            visit(&one, fn, arg);
        }
    }
}
