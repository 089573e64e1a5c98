/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_CREATE_H
#define FUSEFS_CORE_CONTROL_CONTROL_CREATE_H

/*
 * The request behind a name in the control directory (control_made.h): one create, certainty about its outcome also if the
 * connection was lost under it, and a look at what was made. An ephemeral znode that this session owns and that nobody holds
 * makes way: it is what an earlier try, or a descriptor that was closed a moment ago, has left.
 *
 * An ephemeral is deleted once nobody holds it, however long the ensemble takes, and never one that has replaced it.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fusefs/core/tree/inode.h"

struct control_deferred;
struct core;
struct request;
struct service;
struct value;

/* Of a znode that was created through the control directory, of its directory, or of the control file that stands for it. */
struct inode_made {
    unsigned holders;                /* of the znode: open control files that stand for it */
    unsigned sweeps;                 /* of a directory: searches for what a lost create has left */
    unsigned deferred;               /* of a directory: pending creates of its entries */
    int64_t leaving_session_id; /* its ephemeral znode of that session is being deleted; 0: none */
    struct control_deferred *create; /* of the file; NULL: none is pending */
    struct service *service;         /* of the file: see control_service.h; NULL: not recreated */
};

/* Returns the inode's part, which is all zero if it has none. */
const struct inode_made *control_state(const struct inode *inode);
/* Returns it for a change. */
struct inode_made *control_need_state(struct inode *inode);

/* What is to be made. */
struct control_spec {
    enum inode_kind kind; /* of the control directory's directory in which the name was created */
    int64_t ttl_ms;       /* -1: none */
    struct inode *dir;    /* where the znode is to be */
    const char *name;     /* without the digits that ZooKeeper adds */
    struct value *value;  /* its first data; NULL: none */
    struct metadata metadata;
    /* If another session's ephemeral has the name, it may be left from a crash. The create then waits for it to expire, for up to
     * two session timeouts and for as long as this returns true. It gets the arg of control_create. NULL: no wait. */
    bool (*may_wait)(void *arg);
};

/* Takes the outcome: ZOK, or the rc of what failed. With ZOK it gets the znode's inode with a reference, and with its holders
 * counted up by one (inode.h); control_made_bear takes both over. This kernel has not been told of the znode yet, and may have
 * been told that there is nothing of the name. */
typedef void (*control_created_fn)(void *arg, int rc, struct inode *take_node);

/* Creates the znode, and calls done in a later step. All that spec points to is copied or referenced. requester: see
 * zk_request.h. */
void control_create(struct core *core, const struct control_spec *spec, struct request *requester,
                    control_created_fn done, void *arg);

/* Gives the reference and the hold back. The end of the last holder deletes an ephemeral znode of that session; 0: it is none. */
void control_let_go(struct core *core, struct inode *take_node, int64_t session_id);

/* Returns the session that a znode of that kind lives in; 0: it outlives sessions. */
int64_t control_session(enum inode_kind kind, const struct inode *node);

/* Returns the bytes that a create's ACL takes from the limit of its value. */
size_t control_create_acl_bytes(const struct core *core);

/* Whether ZooKeeper adds digits to the name. */
bool control_is_sequential(enum inode_kind kind);

/* Deletes the node's znode in the background, if it still is one of that session. */
void control_gone(struct core *core, struct inode *node, int64_t session_id);

/* Deletes in the background what the create of an ephemeral may have left, if nobody waits for its outcome any
 * more. Without a name it deletes every unheld ephemeral of the session in dir, but for those of locks. */
void control_forsake(struct core *core, struct inode *dir, const char *name, bool is_sequential);

#endif
