/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_VERIFY_SESSION_H
#define SERVER_COMMANDS_VERIFY_SESSION_H

/*
 * Pipelined reads for `zkserver verify`, on a session of client/sync_session.h with zkserver or Apache's server. Replies
 * arrive in the order of the requests, and each goes to its request's callback. One thread.
 */
#include <stdbool.h>
#include <stdint.h>

#include "client/sync_session.h"

/* Called once for each request, with what was answered. body is only for the call. */
typedef void verify_on_answer(void *arg, int32_t err, struct wire *body);

struct verify_request;

struct verify_session {
    const char *address; /* HOST:PORT, the caller's */
    struct sync_session session;
    struct verify_request *asked; /* ring of asked_cap; owned */
    size_t asked_cap;             /* a power of two, or 0 */
    size_t asked_first;
    size_t asked_count;
    int64_t busy_since_ms; /* monotonic: when the ring last stopped being empty */
    char *error;      /* owned; what ended the session, NULL while it lives */
};

/* Connects and waits for the session. plan.host is HOST:PORT; what the plan points to is borrowed.
 * False: error says why; fini is due in any case. */
bool verify_session_init(struct verify_session *s, const struct connection_plan *plan);
/* Ends the session at the server, if it lives, and frees. */
void verify_session_fini(struct verify_session *s);

/* Sends an addauth. False: error says why. */
bool verify_session_auth(struct verify_session *s, const char *scheme, const char *credentials);

/* Asks for op, a read or sync, on path; fn(arg) is called by a later verify_sessions_turn. */
void verify_session_ask(struct verify_session *s, int32_t op, struct slice path,
                        verify_on_answer *fn, void *arg);

/* Sends and receives on both, waiting at most timeout_ms for something to do, and calls back for
 * what was answered. Keeps idle sessions alive. False: one has ended, its error says why. */
bool verify_sessions_turn(struct verify_session sessions[2], int timeout_ms);

#endif
