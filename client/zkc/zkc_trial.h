/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_TRIAL_H
#define CLIENT_ZKC_ZKC_TRIAL_H

/*
 * Fills the record of zkc_features.h from the session's traffic, and holds calls back during a trial.
 *
 * After a rejection the session redials: it connects to the same address at once, and repeats the reads and the rejected create
 * in their order. Its owner sees it as connected meanwhile, unless that attempt fails. Private to zkc*.c.
 */
#include <stdatomic.h>
#include <stdbool.h>

#include "client/zkc/zkc_features.h"

struct reply_header_fields;
struct zkc;
struct zkc_call;

/* Changed under zkc's lock. */
struct zkc_trial {
    struct zkc_features features;
    atomic_bool is_3_4;       /* a copy from features, for zkc_get_state */
    atomic_bool has_met_3_4;  /* likewise */
    atomic_bool is_redialing; /* from a rejection until the next attempt has ended */
    bool is_check_unanswered; /* after a reconnect: the server may close without a reply */
    enum zkc_feature logged;  /* the I/O thread's; the last lack that it has logged */
};

/* Call before the first connection. t is all 0. */
void zkc_trial_init(struct zkc_trial *t);
/* Whether the call may be handed over now. If not, a reply or a new connection is due. */
bool zkc_trial_allows_locked(const struct zkc *z, const struct zkc_call *call);
/* Whether the server lacks the request that the call would use. */
bool zkc_trial_lacks_locked(const struct zkc *z, const struct zkc_call *call);
void zkc_trial_on_sent_locked(struct zkc *z, struct zkc_call *call);

/* The others are for the I/O thread. */

/* Takes the reply to a call with is_trial. */
void zkc_trial_on_answered_locked(struct zkc *z, const struct zkc_call *call);
/* Tests a server that may be 3.4. Returns whether it has queued a request. */
bool zkc_trial_send_check_locked(struct zkc *z);
/* Takes each reply before the library does. */
void zkc_trial_on_reply(struct zkc *z, const struct reply_header_fields *head);
/* Takes the result of reading /zookeeper/config. */
void zkc_trial_on_config(struct zkc *z, int rc);
/* The on_no_who_am_i callback of transport.h; arg is the struct zkc. */
void zkc_trial_on_no_who_am_i(void *arg);
void zkc_trial_on_connected_locked(struct zkc *z, bool is_same_address, bool is_same_session);

#endif
