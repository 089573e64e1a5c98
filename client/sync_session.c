/* SPDX-License-Identifier: Apache-2.0 */
#include "client/sync_session.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/proto/client_frames.h"
#include "common/proto/opcode.h"
#include "common/xalloc.h"

enum { PING_INTERVAL_MS = 4000, READ_BYTES = 1 << 16 };

static const char protocol_error[] = "does not speak ZooKeeper's protocol";

void sync_session_init(struct sync_session *s, const struct sync_session_settings *settings)
{
    *s = (struct sync_session){ .settings = *settings, .fd = -1 };
}

void sync_session_fini(struct sync_session *s)
{
    sync_session_close(s);
    buf_fini(&s->in);
    buf_fini(&s->out);
    free(s->error);
}

bool sync_session_abort(struct sync_session *s, const char *cause)
{
    if (cause && !s->error) {
        s->error = xstrdup(cause);
    }
    if (s->connection) {
        connection_free(s->connection);
    }
    if (s->fd >= 0) {
        close(s->fd);
    }
    s->connection = NULL;
    s->fd = -1;
    s->frame_bytes = 0;
    buf_reset(&s->in);
    buf_reset(&s->out);
    return false;
}

/* ---- non-blocking calls ---------------------------------------------------------------------- */

int32_t sync_session_queue(struct sync_session *s, int32_t op, const struct buf *body)
{
    s->last_xid = s->last_xid == INT32_MAX ? 1 : s->last_xid + 1;
    client_frame_put_request(&s->out, s->last_xid, op, body);
    return s->last_xid;
}

void sync_session_keep_alive(struct sync_session *s)
{
    if (clock_now_ms() - s->sent_ms >= PING_INTERVAL_MS && buf_readable(&s->out) == 0) {
        client_frame_put_request(&s->out, XID_PING, OP_PING, NULL);
    }
}

struct pollfd sync_session_flush(struct sync_session *s)
{
    ssize_t sent;
    while (buf_readable(&s->out) > 0 &&
           (sent = connection_send(s->connection, buf_head(&s->out), buf_readable(&s->out))) > 0) {
        buf_consume(&s->out, (size_t)sent);
        s->sent_ms = clock_now_ms();
    }
    bool is_flushed = connection_flush(s->connection);
    return (struct pollfd){ .fd = s->fd, .events = is_flushed ? POLLIN : POLLIN | POLLOUT };
}

bool sync_session_receive(struct sync_session *s)
{
    ssize_t got;
    /* Read until the connection's own buffer is empty, because poll cannot see buffered data. */
    do {
        got = connection_recv(s->connection, buf_reserve(&s->in, READ_BYTES), READ_BYTES, 0);
        if (got > 0) {
            s->in.len += (size_t)got;
            s->received_ms = clock_now_ms();
        }
    } while (got > 0 && connection_has_input(s->connection));
    if (got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR))) {
        return true;
    }
    const char *cause = got == 0 ? "closed the connection" : strerror(errno);
    if (connection_is_refused(s->connection)) {
        s->refusal = SYNC_SESSION_REFUSED_LOGIN;
    }
    const char *detail = connection_error(s->connection);
    return sync_session_abort(s, *detail ? detail : cause);
}

/* Discards the previous frame and gets the next frame from the input buffer. Returns false if that
 * frame is incomplete, or if the session is lost. */
static bool next_frame(struct sync_session *s, struct slice *frame)
{
    buf_consume(&s->in, s->frame_bytes);
    int found = client_frame_peek(&s->in, s->settings.frame_bytes_max, frame);
    s->frame_bytes = found > 0 ? CLIENT_FRAME_LENGTH_BYTES + slice_size(*frame) : 0;
    return found < 0 ? sync_session_abort(s, protocol_error) : found > 0;
}

bool sync_session_next_reply(struct sync_session *s, struct sync_reply *reply)
{
    struct slice frame;
    while (next_frame(s, &frame)) {
        wire_init(&reply->body, frame.data, slice_size(frame));
        if (!reply_header_decode(&reply->body, &reply->header)) {
            return sync_session_abort(s, protocol_error);
        }
        if (reply->header.xid != XID_NOTIFICATION) {
            return true;
        }
        struct watcher_event event;
        if (s->settings.on_event && watcher_event_decode(&reply->body, &event)) {
            s->settings.on_event(s->settings.arg, event.type, event.path, reply->header.zxid);
        }
    }
    return false;
}

bool sync_session_process_events(struct sync_session *s)
{
    sync_session_keep_alive(s);
    sync_session_flush(s);
    struct sync_reply ping;
    for (bool has_more = sync_session_receive(s); has_more;) {
        has_more = sync_session_next_reply(s, &ping);
    }
    return sync_session_is_open(s);
}

/* ---- blocking calls -------------------------------------------------------------------------- */

/* Sends the queued requests, waits until the socket is ready, and reads from it. Returns false if
 * the session is lost. */
static bool transfer(struct sync_session *s)
{
    if (!sync_session_is_open(s)) {
        return false;
    }
    struct pollfd fd = sync_session_flush(s);
    int ready = poll(&fd, 1, s->settings.reply_timeout_ms);
    if (ready <= 0) {
        return sync_session_abort(s, ready == 0 ? "does not answer" : strerror(errno));
    }
    return sync_session_receive(s);
}

int sync_session_await(struct sync_session *s, int32_t xid, struct sync_reply *reply)
{
    for (bool is_open = sync_session_is_open(s); is_open; is_open = transfer(s)) {
        while (sync_session_next_reply(s, reply)) {
            if (reply->header.xid == xid) {
                return reply->header.err;
            }
        }
    }
    return SYNC_SESSION_LOST;
}

bool sync_session_open(struct sync_session *s, int fd, const struct connection_plan *plan)
{
    static const uint8_t no_passwd[16];
    return sync_session_resume(s, fd, plan, 0, (struct slice){ no_passwd, sizeof(no_passwd) });
}

bool sync_session_resume(struct sync_session *s, int fd, const struct connection_plan *plan,
                         int64_t session_id, struct slice passwd)
{
    sync_session_abort(s, NULL);
    s->refusal = SYNC_SESSION_REFUSED_NOTHING;
    free(s->error);
    s->error = NULL;
    s->fd = fd;
    if (fcntl(fd, F_SETFL, O_NONBLOCK) < 0) {
        return sync_session_abort(s, strerror(errno));
    }
    s->connection = connection_new(fd, plan);
    const struct connect_request request = { .timeout_ms = s->settings.session_timeout_ms,
                                             .session_id = session_id,
                                             .passwd = passwd };
    put_int(&s->out, 0);
    connect_request_encode(&s->out, &request);
    put_bool(&s->out, s->settings.allows_read_only);
    client_frame_end(&s->out, 0);
    while (transfer(s)) {
        struct slice frame;
        if (!next_frame(s, &frame)) {
            continue;
        }
        if (client_frame_grants_session(frame)) {
            return true;
        }
        s->refusal = SYNC_SESSION_REFUSED_SESSION;
        return sync_session_abort(s, "gave no session");
    }
    return false;
}

int sync_session_call(struct sync_session *s, int32_t op, const struct buf *body,
                      struct sync_reply *reply)
{
    return sync_session_await(s, sync_session_queue(s, op, body), reply);
}

int sync_session_auth(struct sync_session *s, const char *scheme, const char *credentials)
{
    struct sync_reply reply;
    client_frame_put_auth(&s->out, scheme, slice_of_str(credentials));
    return sync_session_await(s, XID_AUTH, &reply);
}

void sync_session_close(struct sync_session *s)
{
    struct sync_reply reply;
    if (sync_session_is_open(s)) {
        sync_session_call(s, OP_CLOSE_SESSION, NULL, &reply);
    }
    sync_session_abort(s, NULL);
}
