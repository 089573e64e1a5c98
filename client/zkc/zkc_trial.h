/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_TRIAL_H
#define CLIENT_ZKC_ZKC_TRIAL_H

/*
 * Finds out from the session's traffic which requests the server supports, and records the results
 * in zkc_features.h. While a request is testing a feature (a "trial"), the module holds back the
 * calls that must not be in flight with it.
 *
 * If the server rejects a request as unknown, the session "redials": it reconnects to the same
 * address at once, and repeats the reads and the rejected create in their original order. The
 * session's owner sees it as connected throughout, unless that attempt fails. The module is private
 * to client/zkc.
 */
#include <stdatomic.h>
#include <stdbool.h>

#include "client/zkc/zkc_features.h"

struct reply_header_fields;
struct zkc;
struct zkc_call;

/* The state of the feature tests. Apart from the field `logged`, it is changed only while zkc's
 * lock is held. */
struct zkc_trial {
    struct zkc_features features;
    atomic_bool is_3_4; /* the server is ZooKeeper 3.4; copied from features for zkc_get_state */
    atomic_bool has_met_3_4; /* a copy of features.has_met_3_4 for zkc_get_state */
    /* True while the session reconnects because the server has rejected a request as unknown. It is
     * cleared when that connection attempt ends. */
    atomic_bool is_redialing;
    /* True if the request that tests for ZooKeeper 3.4 has been sent and has had no reply. This can
     * still be true after a reconnect, because the server may close the connection without
     * replying. */
    bool is_check_unanswered;
    /* The missing feature that was logged last; only the I/O thread uses it. */
    enum zkc_feature logged;
};

/* Initialises t, which must be zeroed. Call it before the first connection. */
void zkc_trial_init(struct zkc_trial *t);
/* Returns true if the call may be passed to libzookeeper now. Otherwise the call must wait for a
 * reply or for a new connection. */
bool zkc_trial_allows_locked(const struct zkc *z, const struct zkc_call *call);
/* Returns true if the server is known not to support the request that the call would use. */
bool zkc_trial_lacks_locked(const struct zkc *z, const struct zkc_call *call);
void zkc_trial_on_sent_locked(struct zkc *z, struct zkc_call *call);

/* Only the I/O thread may call the functions below. */

/* Marks a feature as supported, because the server has replied to the call that was testing it
 * (call->is_trial). */
void zkc_trial_on_answered_locked(struct zkc *z, const struct zkc_call *call);
/* Sends a test request if the server is suspected of running ZooKeeper 3.4. Returns true if it has
 * queued the request. */
bool zkc_trial_send_check_locked(struct zkc *z);
/* Inspects each reply before libzookeeper does, to detect that the server has rejected a request as
 * unknown. */
void zkc_trial_on_reply(struct zkc *z, const struct reply_header_fields *head);
/* Records the result of reading /zookeeper/config, whose existence indicates ZooKeeper 3.5 or
 * later. */
void zkc_trial_on_config(struct zkc *z, int rc);
/* Records that the server does not support whoAmI. This is the on_no_who_am_i callback of
 * transport.h, and arg is the struct zkc. */
void zkc_trial_on_no_who_am_i(void *arg);
void zkc_trial_on_connected_locked(struct zkc *z, bool is_same_address, bool is_same_session);

#endif
