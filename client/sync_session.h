/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_SYNC_SESSION_H
#define CLIENT_SYNC_SESSION_H

/*
 * A small synchronous ZooKeeper session without libzookeeper, over one connection (connection.h adds TLS and SASL). It
 * serves the mount's probes, `zkserver verify`, and the requests of zkcli that libzookeeper cannot send.
 *
 * It does not reconnect: a timeout, a signal during a wait or a protocol error closes it and sets error. It may then be
 * opened again, as a new session. One thread at a time.
 */
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/proto/records.h"
#include "client/connection.h"

struct sync_session_settings {
    int32_t session_timeout_ms;
    int reply_timeout_ms; /* how long a blocking call tolerates silence */
    int32_t frame_bytes_max;
    bool allows_read_only;
    /* Receives watch events; may be NULL. type: enum watch_event_type. path is valid during the call. */
    void (*on_event)(void *arg, int32_t type, struct slice path, int64_t zxid);
    void *arg;
};

/* What the server has explicitly rejected in the handshake. */
enum sync_session_refusal {
    SYNC_SESSION_REFUSED_NOTHING,
    SYNC_SESSION_REFUSED_SESSION,
    SYNC_SESSION_REFUSED_LOGIN,
};

struct sync_session {
    struct sync_session_settings settings;
    int fd;                        /* owned; -1: closed */
    struct connection *connection; /* owned */
    struct buf in;
    struct buf out;
    size_t frame_bytes; /* at the head of in, into which the last reply still points */
    int32_t last_xid;
    int64_t sent_ms;     /* monotonic */
    int64_t received_ms; /* monotonic */
    enum sync_session_refusal refusal;
    char *error;         /* owned; why the session was lost, or NULL */
};

/* Returned in place of an enum zk_err. */
enum { SYNC_SESSION_LOST = 1 };

void sync_session_init(struct sync_session *s, const struct sync_session_settings *settings);
/* Closes the session and frees its memory. */
void sync_session_fini(struct sync_session *s);

static inline bool sync_session_is_open(const struct sync_session *s)
{
    return s->fd >= 0;
}

/* ---- blocking calls -------------------------------------------------------------------------- */

/* Takes over fd, a connected socket, and performs the handshake. What plan points to is borrowed. */
bool sync_session_open(struct sync_session *s, int fd, const struct connection_plan *plan);
/* The same for an existing session, which the server takes from its other connection. sync_session_abort leaves it alive. */
bool sync_session_resume(struct sync_session *s, int fd, const struct connection_plan *plan,
                         int64_t session_id, struct slice passwd);
/* Ends the session on the server and disconnects. Does nothing if it is closed. */
void sync_session_close(struct sync_session *s);
/* Disconnects and leaves the session to expire. cause, unless NULL, is copied to error. Returns false. */
bool sync_session_abort(struct sync_session *s, const char *cause);

struct sync_reply {
    struct reply_header header;
    struct wire body; /* valid until the next call on the session */
};

/* Sends a request, whose body may be NULL, and waits for its reply. An enum zk_err, or SYNC_SESSION_LOST. */
int sync_session_call(struct sync_session *s, int32_t op, const struct buf *body,
                      struct sync_reply *reply);
/* The same for addauth. */
int sync_session_auth(struct sync_session *s, const char *scheme, const char *credentials);
/* The same for a request of sync_session_queue. Discards the replies to earlier ones. */
int sync_session_await(struct sync_session *s, int32_t xid, struct sync_reply *reply);

/* ---- non-blocking calls, on an open session --------------------------------------------------- */

/* Delivers the watch events that have arrived and pings if necessary. Call it when fd is readable, and every few
 * seconds. False: the session is lost. */
bool sync_session_process_events(struct sync_session *s);

/* For pipelining. Queues a request and returns its xid. */
int32_t sync_session_queue(struct sync_session *s, int32_t op, const struct buf *body);
/* Queues a ping if nothing has been sent for some seconds. */
void sync_session_keep_alive(struct sync_session *s);
/* Sends as much of the queue as fits, and returns what to poll for. Errors show up in sync_session_receive. */
struct pollfd sync_session_flush(struct sync_session *s);
/* Reads what has arrived. False: the session is lost. */
bool sync_session_receive(struct sync_session *s);
/* Takes the next reply that has been read, which may be to a ping. False: there is none, or the session is lost. */
bool sync_session_next_reply(struct sync_session *s, struct sync_reply *reply);

#endif
