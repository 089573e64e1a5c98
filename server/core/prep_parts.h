/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_PREP_PARTS_H
#define SERVER_CORE_PREP_PARTS_H

/*
 * What the files of prep ask of one another; for prep*.c only.
 *
 *      prep.c          a request and its outcome; multi; reconfig
 *      prep_nodes.c    the pending tree, and the ops that change a node
 *      prep_session.c  who may write; the begin and the end of a session
 */
#include "server/core/prep.h"
#include "common/proto/txn.h"

/* One request on its way through; what all its ops share. */
struct prep_ctx {
    struct prep *p;
    const struct request *req;
    int64_t zxid;
};

/* ---- prep_nodes.c ---- */

/* Fills in the node as it will be once everything that is proposed is applied. */
void prep_get_node(struct prep_ctx *c, struct slice path, struct node_view *out);
/* Does the same, and returns an error unless the path is valid, the node exists and the caller has perm on it. */
enum zk_err prep_get_permitted(struct prep_ctx *c, struct slice path, int32_t perm,
                               struct node_view *node);
/* Takes the node out of the pending tree; its parent must exist. */
void prep_put_deleted(struct prep_ctx *c, struct slice path, const struct node_view *node);

/* Checks a create whose record is read from w, and puts it into the pending tree. Returns ZK_OK with its txn in out, or
 * why it fails. *type is the opcode, and afterwards the kind of txn. */
enum zk_err prep_create(struct prep_ctx *c, int32_t *type, struct wire *w, union txn_body *out);
/* Does the same for a delete. */
enum zk_err prep_delete(struct prep_ctx *c, struct wire *w, union txn_body *out);
/* Does the same for a setData. */
enum zk_err prep_set_data(struct prep_ctx *c, struct wire *w, union txn_body *out);
/* Does the same for a setACL. */
enum zk_err prep_set_acl(struct prep_ctx *c, struct wire *w, union txn_body *out);
/* Does the same for a check, which changes nothing. */
enum zk_err prep_check(struct prep_ctx *c, struct wire *w, union txn_body *out);
/* Does the same for the end of a container or TTL node, which only the leader asks for. The request's body is the
 * path. */
enum zk_err prep_delete_container(struct prep_ctx *c, union txn_body *out);

/* ---- prep_session.c ---- */

/* Returns ZK_OK if the session may write through the server that asks (W1, W6), or why not. */
enum zk_err prep_check_session(const struct prep_ctx *c);
/* Makes the txn of a createSession whose record is read from w, or returns why it fails. */
enum zk_err prep_create_session(struct prep_ctx *c, struct wire *w, union txn_body *out);
/* Makes the txn of a closeSession, and takes the session's ephemerals out of the pending tree. */
enum zk_err prep_close_session(struct prep_ctx *c, union txn_body *out);

#endif
