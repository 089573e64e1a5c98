/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_SYNC_SESSION_H
#define CLIENT_SYNC_SESSION_H

/*
 * A small synchronous ZooKeeper client that does not use libzookeeper. It runs one session over one
 * connection, to which connection.h adds TLS and SASL. It serves the mount's probes of single
 * servers, `zkserver verify`, and those requests of zkcli that libzookeeper cannot send.
 *
 * The client does not reconnect. A timeout, a signal during a wait or a protocol error closes the
 * connection and sets the error field. The caller may then open a new session. Only one thread at a
 * time may use a session.
 */
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/proto/records.h"
#include "client/connection.h"

struct sync_session_settings {
    int32_t session_timeout_ms;
    int reply_timeout_ms; /* how long a blocking call waits while the server sends nothing */
    int32_t frame_bytes_max;
    bool allows_read_only;
    /* Called for each watch event; may be NULL. type is an enum watch_event_type, and path is valid
     * only during the call. */
    void (*on_event)(void *arg, int32_t type, struct slice path, int64_t zxid);
    void *arg;
};

/* Says what the server explicitly rejected during the handshake, if anything. */
enum sync_session_refusal {
    SYNC_SESSION_REFUSED_NOTHING,
    SYNC_SESSION_REFUSED_SESSION,
    SYNC_SESSION_REFUSED_LOGIN,
};

struct sync_session {
    struct sync_session_settings settings;
    int fd;                        /* owned; -1 when closed */
    struct connection *connection; /* owned */
    struct buf in;
    struct buf out;
    /* The size of the frame at the head of the input buffer. The frame stays in the buffer because
     * the reply that was returned last points into it. */
    size_t frame_bytes;
    int32_t last_xid;
    int64_t sent_ms;     /* monotonic time of the last send */
    int64_t received_ms; /* monotonic time at which data last arrived */
    enum sync_session_refusal refusal;
    char *error; /* owned; why the session was lost, or NULL */
};

/* The result of a call when the session is lost. It is returned in place of an enum zk_err. */
enum { SYNC_SESSION_LOST = 1 };

void sync_session_init(struct sync_session *s, const struct sync_session_settings *settings);
/* Closes the session and frees its memory. */
void sync_session_fini(struct sync_session *s);

static inline bool sync_session_is_open(const struct sync_session *s)
{
    return s->fd >= 0;
}

/* ---- blocking calls -------------------------------------------------------------------------- */

/* Opens a new session on fd, a connected socket, and takes ownership of fd. Everything that plan
 * points to is borrowed. Returns true on success. */
bool sync_session_open(struct sync_session *s, int fd, const struct connection_plan *plan);
/* Works like sync_session_open, but resumes an existing session, which the server detaches from its
 * previous connection. Use sync_session_abort to disconnect without ending that session. */
bool sync_session_resume(struct sync_session *s, int fd, const struct connection_plan *plan,
                         int64_t session_id, struct slice passwd);
/* Ends the session on the server and disconnects. Does nothing if the session is already closed. */
void sync_session_close(struct sync_session *s);
/* Disconnects without ending the session, which is left to expire. If cause is not NULL and no
 * error is recorded yet, cause is copied to s->error. Always returns false. */
bool sync_session_abort(struct sync_session *s, const char *cause);

struct sync_reply {
    struct reply_header header;
    struct wire body; /* valid until the next call on the session */
};

/* Sends a request and waits for its reply. body may be NULL. Returns an enum zk_err, or
 * SYNC_SESSION_LOST. */
int sync_session_call(struct sync_session *s, int32_t op, const struct buf *body,
                      struct sync_reply *reply);
/* Sends an addauth request and waits for its reply. Returns an enum zk_err, or
 * SYNC_SESSION_LOST. */
int sync_session_auth(struct sync_session *s, const char *scheme, const char *credentials);
/* Waits for the reply to a request that sync_session_queue has queued, and discards the replies to
 * earlier requests. Returns an enum zk_err, or SYNC_SESSION_LOST. */
int sync_session_await(struct sync_session *s, int32_t xid, struct sync_reply *reply);

/* ---- non-blocking calls, on an open session -------------------------------------------------- */

/* Delivers the watch events that have arrived, and sends a ping if necessary. Call it when s->fd is
 * readable, and also every few seconds. Returns false if the session is lost. */
bool sync_session_process_events(struct sync_session *s);

/* Queues a request without waiting for its reply, so that requests can be pipelined. Returns the
 * request's xid. */
int32_t sync_session_queue(struct sync_session *s, int32_t op, const struct buf *body);
/* Queues a ping if nothing has been sent for some seconds. */
void sync_session_keep_alive(struct sync_session *s);
/* Sends as many queued requests as the socket accepts, and returns the descriptor and events to
 * poll for. The next sync_session_receive reports any error. */
struct pollfd sync_session_flush(struct sync_session *s);
/* Reads the data that has arrived on the socket. Returns false if the session is lost. */
bool sync_session_receive(struct sync_session *s);
/* Gets the next buffered reply, which may be the reply to a ping. Returns false if no complete
 * reply is buffered, or if the session is lost. */
bool sync_session_next_reply(struct sync_session *s, struct sync_reply *reply);

#endif
