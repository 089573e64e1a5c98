/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_PEER_ACTION_H
#define SERVER_CORE_PEER_ACTION_H

/*
 * Defines the actions that the server's state machine (the core) requests from the I/O layer. The
 * core passes the actions to a single callback, in the order in which it produces them. The
 * callback runs while peer_step is still executing, because an action may need the tree as it is at
 * that moment. For example, the action may start a snapshot for a learner, or audit the ephemerals
 * of a session that is ending. The I/O layer stores the actions that can wait, and executes them
 * later (outbox.h).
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
    /* Append `proposal` to the log, and report PEER_LOG_SYNCED once it is durable. The replies to
     * clients wait for that event (L1). */
    PEER_DO_LOG,
    /* Send the output buffer of `client`. If the client is in the state CLIENT_CLOSING, close its
     * connection afterwards and report PEER_CLIENT_CLOSED. */
    PEER_DO_FLUSH,
    /* Begin a snapshot. Use tree_image_begin for the tree, and peer_encode_sessions for the
     * sessions. */
    PEER_DO_SNAPSHOT,
    PEER_DO_TELL_QUOTA, /* Log that a soft quota is exceeded, as described by `excess`. */
    /* Execute the replication action in `zab`. peer_step handles some replication actions itself,
     * such as appending to the log, delivering txns and completing syncs. */
    PEER_DO_ZAB,
    /* The two audit actions are emitted only if peer_config.is_audited is set. */
    /* Write an audit line for the request in the field `write`. The request's txn has just been
     * applied, and the client has not received the reply yet. */
    PEER_DO_AUDIT_WRITE,
    /* Audit the end of the session in `session_end`. That session is about to be closed, and its
     * ephemerals still exist. */
    PEER_DO_AUDIT_SESSION_END,
};

/* An action for the I/O layer. The struct and everything that it points to are valid only during
 * the callback, except that a client remains valid until PEER_CLIENT_CLOSED. */
struct peer_action {
    enum peer_action_type type;
    union {
        const struct proposal *proposal;
        struct client *client;
        const struct quota_excess *excess;
        struct {
            const struct zab *from; /* the argument to pass to zab_action_bytes */
            const struct zab_action *action;
        } zab;
        struct {
            const struct client *client;
            const struct pending *request; /* includes the body of the request */
            const struct apply_result *result;
        } write;
        struct {
            int64_t session_id;
            int64_t zxid;
        } session_end;
    };
};

/* Executes the action, or stores it for later. The callback must not call peer_step. */
typedef void peer_action_fn(void *arg, const struct peer_action *a);

#endif
