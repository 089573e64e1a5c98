/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_ZNODE_EDIT_H
#define SERVER_ADMIN_ZNODE_EDIT_H

/*
 * A change of one znode that is asked for over HTTP, and what a client would send for it: a session
 * of its own, the proof of who asks, the change, and the session's end. All of it leaves at once;
 * the server answers it as any other client's. Any thread, one at a time.
 */
#include <stdbool.h>
#include <sys/socket.h>

#include "common/buf.h"
#include "common/proto/wire.h"
#include "common/proto/zk_err.h"

struct znode_edit {
    /* What is asked: */
    bool is_greeting; /* only whether this user may change anything; err is the answer */
    int32_t type; /* OP_CREATE, OP_SET_DATA or OP_DELETE */
    char *path;    /* this, user and password are owned, data is borrowed */
    int32_t version; /* that it must have; -1: any. Nothing to a create */
    struct slice data;
    struct buf acl; /* the entries for a create, from znode_edit_inherit_acl */
    int32_t acl_count;
    char *user;
    char *password;
    struct sockaddr_storage address; /* where it comes from */
    /* The answer: */
    bool is_answered; /* else nobody knows what has become of it */
    enum zk_err err;
};

/* NULL is fine. */
void znode_edit_free(struct znode_edit *e);

/* Gives the znode to be created its parent's ACL, without the parent's mode and owner. */
void znode_edit_inherit_acl(struct znode_edit *e, struct vec parent_acl);

/* All that the client says. */
void znode_edit_print(const struct znode_edit *e, struct buf *out);
/* All that it was told, which may have ended anywhere. */
void znode_edit_take_answer(struct znode_edit *e, const struct buf *in);

#endif
