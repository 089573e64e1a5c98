/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_VERIFY_SESSION_H
#define SERVER_COMMANDS_VERIFY_SESSION_H

/*
 * A session with a server, ours or Apache's, to read its tree: requests are pipelined, answers come
 * in their order (client-protocol 1 to 4). It watches nothing and writes nothing. One thread.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/proto/wire.h"
#include "client/connection.h"

/* Called once for each request, with what was answered. body is only for the call. */
typedef void verify_on_answer(void *arg, int32_t err, struct wire *body);

struct verify_request;

struct verify_session {
    const char *address; /* HOST:PORT, the caller's */
    int fd;              /* -1: not open */
    struct connection *connection; /* owned; TLS and SASL on fd */
    struct buf in;
    struct buf out;
    struct verify_request *asked; /* ring of asked_cap; owned */
    size_t asked_cap;             /* a power of two, or 0 */
    size_t asked_first;
    size_t asked_count;
    int32_t last_xid;
    int64_t heard_ms; /* monotonic: when the oldest request began to wait for more */
    int64_t sent_ms;  /* monotonic */
    char *error;      /* owned; what ended the session, NULL while it lives */
};

/* Connects and waits for the session. plan.host is HOST:PORT; what the plan points to is borrowed.
 * False: error says why; fini is due in any case. */
bool verify_session_init(struct verify_session *s, const struct connection_plan *plan);
/* Ends the session at the server, if it lives, and frees. */
void verify_session_fini(struct verify_session *s);

/* Shows who is asking: line is SCHEME:AUTH. False: error says why. */
bool verify_session_auth(struct verify_session *s, const char *line);

/* Asks for op, a read or sync, on path; fn(arg) is called by a later verify_sessions_turn. */
void verify_session_ask(struct verify_session *s, int32_t op, struct slice path,
                        verify_on_answer *fn, void *arg);

/* Sends and receives on both, waiting at most timeout_ms for something to do, and calls back for
 * what was answered. Keeps idle sessions alive. False: one has ended, its error says why. */
bool verify_sessions_turn(struct verify_session sessions[2], int timeout_ms);

#endif
