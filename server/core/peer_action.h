/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_PEER_ACTION_H
#define SERVER_CORE_PEER_ACTION_H

/*
 * All that leaves a server's core: one function of the shell gets each action, in the order in which they are decided. That is
 * in the middle of the step, because an action may be about the tree as it is at that moment: a snapshot for a learner, the
 * ephemerals of a session that ends. What need not be done at once goes into an outbox (outbox.h).
 */
#include <stdint.h>

struct apply_result;
struct client;
struct pending;
struct proposal;
struct quota_excess;
struct zab;
struct zab_action;

enum peer_action_type {
    PEER_DO_LOG, /* proposal: append it to the log, and report PEER_LOG_SYNCED; the answers wait for that (L1) */
    /* client: send what stands in its out. In state CLIENT_CLOSING close it then, and report PEER_CLIENT_CLOSED. */
    PEER_DO_FLUSH,
    PEER_DO_SNAPSHOT,   /* begin one: tree_image_begin on the tree, the sessions by peer_encode_sessions */
    PEER_DO_TELL_QUOTA, /* excess: say in the log that a soft limit is exceeded */
    PEER_DO_ZAB,        /* zab: what replication wants, but for the log, deliveries and syncs, which the core sees to */
    /* Only with peer_config.is_audited: */
    PEER_DO_AUDIT_WRITE,       /* write: it is the last txn applied, and is answered next */
    PEER_DO_AUDIT_SESSION_END, /* session_end: it ends next, and takes its ephemerals with it */
};

/* Valid for the call that gets it, and so is what it points to. A client stays until PEER_CLIENT_CLOSED. */
struct peer_action {
    enum peer_action_type type;
    union {
        const struct proposal *proposal;
        struct client *client;
        const struct quota_excess *excess;
        struct {
            const struct zab *from; /* for zab_action_bytes */
            const struct zab_action *action;
        } zab;
        struct {
            const struct client *client;
            const struct pending *request; /* with its body */
            const struct apply_result *result;
        } write;
        struct {
            int64_t session_id;
            int64_t zxid;
        } session_end;
    };
};

/* Carries the action out, or keeps it for later. It must not step the core. */
typedef void peer_action_fn(void *arg, const struct peer_action *a);

#endif
