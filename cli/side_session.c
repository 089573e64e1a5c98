/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/side_session.h"

#include <errno.h>
#include <sys/socket.h>

#include "common/clock.h"
#include "common/proto/opcode.h"
#include "common/proto/records.h"

enum {
    SESSION_TIMEOUT_MS = 30000,
    IDLE_MS = 4000, /* then a ping */
    WAIT_S = 5,     /* for an answer */
    READ_BYTES = 1 << 16,
    FRAME_BYTES_MAX = 1 << 26,
};

void side_session_init(struct side_session *s, side_on_event *on_event, void *arg)
{
    *s = (struct side_session){ .line.fd = -1, .on_event = on_event, .arg = arg };
}

static void drop(struct side_session *s)
{
    probe_connection_close(&s->line);
    buf_reset(&s->in);
    s->answer_bytes = 0;
}

/* ---- frames ---------------------------------------------------------------------------------- */

static bool transmit(struct side_session *s, const struct buf *frame)
{
    struct buf out = BUF_EMPTY;
    put_int(&out, (int32_t)frame->len);
    buf_append(&out, frame->data, frame->len);
    bool ok = probe_connection_send(&s->line, out.data, out.len);
    buf_fini(&out);
    s->sent_ms = clock_now_ms();
    return ok;
}

/* False: nothing more to come, or nothing in time. */
static bool receive(struct side_session *s, int flags)
{
    ssize_t got =
        probe_connection_recv_some(&s->line, buf_reserve(&s->in, READ_BYTES), READ_BYTES, flags);
    if (got > 0) {
        s->in.len += (size_t)got;
    }
    return got > 0;
}

/* The next whole frame, if it is there. False: what comes is not the protocol. */
static bool next_frame(struct side_session *s, struct slice *frame)
{
    *frame = SLICE_NULL;
    if (buf_readable(&s->in) < 4) {
        return true;
    }
    struct wire w;
    wire_init(&w, buf_head(&s->in), buf_readable(&s->in));
    int32_t len = wire_int(&w);
    if (len >= 0 && wire_left(&w) >= (size_t)len) {
        *frame = (struct slice){ w.at, len };
    }
    return len >= 0 && len <= FRAME_BYTES_MAX;
}

static void drop_answer(struct side_session *s)
{
    buf_consume(&s->in, s->answer_bytes);
    s->answer_bytes = 0;
}

/* ---- requests -------------------------------------------------------------------------------- */

static bool begin_session(struct side_session *s)
{
    static const uint8_t no_passwd[16];
    struct buf request = BUF_EMPTY;
    connect_request_encode(&request, &(struct connect_request){ .timeout_ms = SESSION_TIMEOUT_MS,
                                                                .passwd = { no_passwd, 16 } });
    put_bool(&request, true); /* a read-only server will do */
    struct slice frame = SLICE_NULL;
    bool ok = transmit(s, &request);
    while (ok && slice_is_null(frame)) {
        ok = receive(s, 0) && next_frame(s, &frame);
    }
    buf_fini(&request);
    if (!ok) {
        return false;
    }
    struct wire w;
    wire_init(&w, frame.data, (size_t)frame.len);
    struct connect_response response;
    ok = connect_response_decode(&w, &response) && response.timeout_ms > 0;
    buf_consume(&s->in, 4 + (size_t)frame.len);
    return ok;
}

bool side_session_open(struct side_session *s, const char *address,
                       const struct connection_plan *plan)
{
    drop(s);
    bool ok = probe_connection_open(&s->line, address, WAIT_S, plan) == 0 && begin_session(s);
    if (!ok) {
        drop(s);
    }
    return ok;
}

/* Takes one frame. True if it answers xid: then answer reads it. */
static bool take_frame(struct side_session *s, struct slice frame, int32_t xid, int *err,
                       struct wire *answer)
{
    wire_init(answer, frame.data, (size_t)frame.len);
    struct reply_header header;
    size_t bytes = 4 + (size_t)frame.len;
    bool is_answer = reply_header_decode(answer, &header) && header.xid == xid;
    if (is_answer) {
        *err = header.err;
        s->answer_bytes = bytes;
        return true;
    }
    struct watcher_event event;
    if (wire_ok(answer) && header.xid == XID_NOTIFICATION && watcher_event_decode(answer, &event)) {
        s->on_event(s->arg, event.type, event.path, header.zxid);
    }
    buf_consume(&s->in, bytes);
    return false;
}

static int exchange(struct side_session *s, int32_t xid, int32_t op, const struct buf *body,
                    struct wire *answer)
{
    drop_answer(s);
    struct buf request = BUF_EMPTY;
    request_header_encode(&request, &(struct request_header){ xid, op });
    if (body) {
        buf_append(&request, body->data, body->len);
    }
    bool ok = transmit(s, &request);
    buf_fini(&request);
    while (ok) {
        struct slice frame;
        int err;
        ok = next_frame(s, &frame);
        if (ok && !slice_is_null(frame)) {
            if (take_frame(s, frame, xid, &err, answer)) {
                return err;
            }
        } else if (ok) {
            ok = receive(s, 0);
        }
    }
    drop(s);
    return SIDE_LOST;
}

int side_session_ask(struct side_session *s, int32_t op, const struct buf *body,
                     struct wire *answer)
{
    return exchange(s, ++s->last_xid, op, body, answer);
}

int side_session_auth(struct side_session *s, const char *scheme, const char *auth)
{
    struct buf body = BUF_EMPTY;
    struct wire answer;
    auth_packet_encode(
        &body, &(struct auth_packet){ .scheme = slice_of_str(scheme), .auth = slice_of_str(auth) });
    int err = exchange(s, XID_AUTH, OP_AUTH, &body, &answer);
    buf_fini(&body);
    return err;
}

void side_session_close(struct side_session *s)
{
    struct wire answer;
    if (side_session_is_open(s)) {
        side_session_ask(s, OP_CLOSE_SESSION, NULL, &answer);
    }
    drop(s);
}

void side_session_fini(struct side_session *s)
{
    side_session_close(s);
    buf_fini(&s->in);
}

/* ---- between requests ------------------------------------------------------------------------ */

static bool keep_alive(struct side_session *s)
{
    if (clock_now_ms() - s->sent_ms < IDLE_MS) {
        return true;
    }
    struct buf ping = BUF_EMPTY;
    request_header_encode(&ping, &(struct request_header){ XID_PING, OP_PING });
    bool ok = transmit(s, &ping);
    buf_fini(&ping);
    return ok;
}

bool side_session_turn(struct side_session *s)
{
    drop_answer(s);
    errno = 0;
    bool ok = (receive(s, MSG_DONTWAIT) || errno == EAGAIN || errno == EINTR) && keep_alive(s);
    while (ok && connection_has_input(s->line.connection)) {
        receive(s, MSG_DONTWAIT); /* what poll would not tell of */
    }
    struct slice frame = SLICE_NULL;
    while (ok && (ok = next_frame(s, &frame)) && !slice_is_null(frame)) {
        int err;
        struct wire answer;
        take_frame(s, frame, 0, &err, &answer);
    }
    if (!ok) {
        drop(s);
    }
    return ok;
}
