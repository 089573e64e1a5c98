/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_SIDE_SESSION_H
#define CLI_SIDE_SESSION_H

/*
 * A second session with the server that libzookeeper is connected to, for the four requests of ZooKeeper
 * 3.6 and 3.7 that libzookeeper 3.8 cannot send: addWatch and the removal of such a watch,
 * getAllChildrenNumber, whoAmI. It shows the same credentials, so that the answers are the same.
 *
 * Main thread. Requests wait for their answer, for a few seconds at most.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/proto/wire.h"
#include "client/probe_connection.h"

/* What has happened at path: enum watch_event_type. path is only for the call. */
typedef void side_on_event(void *arg, int32_t type, struct slice path, int64_t zxid);

struct side_session {
    struct probe_connection line;
    struct buf in;
    size_t answer_bytes; /* of in, which the last answer still points into */
    int32_t last_xid;
    int64_t sent_ms; /* monotonic */
    side_on_event *on_event;
    void *arg; /* of on_event */
};

void side_session_init(struct side_session *s, side_on_event *on_event, void *arg);
static inline bool side_session_is_open(const struct side_session *s)
{
    return s->line.fd >= 0;
}
/* address, plan: as for probe_connection_open. False: the server cannot be reached or gives no session. */
bool side_session_open(struct side_session *s, const char *address,
                       const struct connection_plan *plan);
/* Ends the session at the server, if it is open. */
void side_session_close(struct side_session *s);
/* For ever. */
void side_session_fini(struct side_session *s);

enum { SIDE_LOST = 1 }; /* no code of the server's */
/* body is what stands behind the request's header. Returns the server's code, or SIDE_LOST: then the
 * session is closed. answer reads the body of the reply until the next call. */
int side_session_ask(struct side_session *s, int32_t op, const struct buf *body,
                     struct wire *answer);
int side_session_auth(struct side_session *s, const char *scheme, const char *auth);

/* Reads what has come, without waiting, and keeps the session alive: to be called when its socket is readable,
 * and every few seconds. False: it is lost, and closed. */
bool side_session_turn(struct side_session *s);

#endif
