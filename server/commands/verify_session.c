/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/verify_session.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "server/commands/probe.h"
#include "common/proto/opcode.h"
#include "common/proto/records.h"
#include "common/proto/zk_err.h"

enum {
    SESSION_TIMEOUT_MS = 30000,
    IDLE_MS = 4000,       /* then a ping: less than a third of the shortest usual time-out */
    EXCHANGE_MS = 5000,   /* of silence while a session is opened or closed */
    SILENCE_MS = 60000,   /* with something asked */
    READ_BYTES = 1 << 18, /* at a time */
    FRAME_BYTES_MAX = 1 << 29,
};

struct verify_request {
    int32_t xid;
    verify_on_answer *fn;
    void *arg;
};

static bool fail(struct verify_session *s, const char *why)
{
    if (!s->error) {
        s->error = xasprintf("%s: %s", s->address, why);
    }
    return false;
}

/* ---- the ring of what was asked -------------------------------------------------------------- */

static void ring_grow(struct verify_session *s)
{
    size_t cap = s->asked_cap ? 2 * s->asked_cap : 64;
    struct verify_request *ring = xmalloc(cap * sizeof(*ring));
    for (size_t i = 0; i < s->asked_count; i++) {
        ring[i] = s->asked[(s->asked_first + i) & (s->asked_cap - 1)];
    }
    free(s->asked);
    s->asked = ring;
    s->asked_cap = cap;
    s->asked_first = 0;
}

static void ring_push(struct verify_session *s, struct verify_request request)
{
    if (s->asked_count == s->asked_cap) {
        ring_grow(s);
    }
    s->asked[(s->asked_first + s->asked_count++) & (s->asked_cap - 1)] = request;
}

static struct verify_request ring_pop(struct verify_session *s)
{
    struct verify_request request = s->asked[s->asked_first];
    s->asked_first = (s->asked_first + 1) & (s->asked_cap - 1);
    s->asked_count--;
    return request;
}

/* ---- frames ---------------------------------------------------------------------------------- */

/* Leaves room for the length; returns what frame_end wants. */
static size_t frame_begin(struct verify_session *s)
{
    put_int(&s->out, 0);
    return s->out.len - 4;
}

static void frame_end(struct verify_session *s, size_t begin)
{
    put_int_at(&s->out, begin, (int32_t)(s->out.len - begin - 4));
}

static void put_header(struct verify_session *s, int32_t xid, int32_t type)
{
    request_header_encode(&s->out, &(struct request_header){ xid, type });
}

void verify_session_ask(struct verify_session *s, int32_t op, struct slice path,
                        verify_on_answer *fn, void *arg)
{
    if (s->asked_count == 0) {
        s->heard_ms = clock_now_ms();
    }
    s->last_xid = s->last_xid == INT32_MAX ? 1 : s->last_xid + 1;
    ring_push(s, (struct verify_request){ s->last_xid, fn, arg });
    size_t begin = frame_begin(s);
    put_header(s, s->last_xid, op);
    put_slice(&s->out, path);
    if (op == OP_GET_DATA || op == OP_GET_CHILDREN) {
        put_bool(&s->out, false); /* no watch */
    }
    frame_end(s, begin);
}

/* The next whole frame; false: not there yet, or an error. */
static bool next_frame(struct verify_session *s, struct slice *frame)
{
    if (buf_readable(&s->in) < 4) {
        return false;
    }
    struct wire w;
    wire_init(&w, buf_head(&s->in), buf_readable(&s->in));
    int32_t len = wire_int(&w);
    if (len < 0 || len > FRAME_BYTES_MAX) {
        return fail(s, "does not speak ZooKeeper's protocol");
    }
    if (wire_left(&w) < (size_t)len) {
        return false;
    }
    *frame = (struct slice){ w.at, len };
    return true;
}

static void drop_frame(struct verify_session *s, struct slice frame)
{
    buf_consume(&s->in, 4 + (size_t)frame.len);
}

/* Reads all that has arrived; poll does not see what the connection has buffered. */
static bool receive(struct verify_session *s)
{
    ssize_t got;
    do {
        got = connection_recv(s->connection, buf_reserve(&s->in, READ_BYTES), READ_BYTES, 0);
        if (got > 0) {
            s->in.len += (size_t)got;
            s->heard_ms = clock_now_ms();
        }
    } while (got > 0 && connection_has_input(s->connection));
    if (got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR))) {
        return true;
    }
    const char *cause = got == 0 ? "closed the connection" : strerror(errno);
    const char *detail = connection_error(s->connection);
    return fail(s, *detail ? detail : cause);
}

/* Sends as much as fits, and returns what to poll for. Errors show up in receive. */
static struct pollfd transmit(struct verify_session *s)
{
    ssize_t put;
    while (buf_readable(&s->out) > 0 &&
           (put = connection_send(s->connection, buf_head(&s->out), buf_readable(&s->out))) > 0) {
        buf_consume(&s->out, (size_t)put);
        s->sent_ms = clock_now_ms();
    }
    bool is_flushed = connection_flush(s->connection);
    return (struct pollfd){ .fd = s->fd, .events = is_flushed ? POLLIN : POLLIN | POLLOUT };
}

/* ---- the beginning and the end --------------------------------------------------------------- */

/* Sends what is there and blocks until a frame has come; w reads it. */
static bool exchange(struct verify_session *s, struct slice *frame, struct wire *w)
{
    while (!s->error && !next_frame(s, frame)) {
        struct pollfd ready = transmit(s);
        if (poll(&ready, 1, EXCHANGE_MS) == 0) {
            fail(s, "does not answer");
        }
        receive(s);
    }
    if (s->error) {
        return false;
    }
    wire_init(w, frame->data, (size_t)frame->len);
    return true;
}

static bool begin_session(struct verify_session *s)
{
    static const uint8_t no_passwd[16];
    size_t begin = frame_begin(s);
    const struct connect_request request = { .timeout_ms = SESSION_TIMEOUT_MS,
                                             .passwd = { no_passwd, sizeof(no_passwd) } };
    connect_request_encode(&s->out, &request);
    put_bool(&s->out, true); /* a read-only server will do */
    frame_end(s, begin);
    struct slice frame;
    struct wire w;
    if (!exchange(s, &frame, &w)) {
        return false;
    }
    struct connect_response response;
    bool ok = connect_response_decode(&w, &response) && response.timeout_ms > 0;
    drop_frame(s, frame);
    return ok || fail(s, "gave no session");
}

/* Splits HOST:PORT or [HOST]:PORT. The caller frees host. */
static bool split_address(const char *address, char **host, int *port)
{
    const char *colon = strrchr(address, ':');
    if (!colon || colon == address) {
        return false;
    }
    char *end;
    long number = strtol(colon + 1, &end, 10);
    if (end == colon + 1 || *end || number < 1 || number > 65535) {
        return false;
    }
    size_t len = (size_t)(colon - address);
    bool in_brackets = len > 2 && address[0] == '[' && address[len - 1] == ']';
    *host = in_brackets ? xstrndup(address + 1, len - 2) : xstrndup(address, len);
    *port = (int)number;
    return true;
}

bool verify_session_init(struct verify_session *s, const struct connection_plan *plan)
{
    const char *address = plan->host;
    *s = (struct verify_session){ .address = address, .fd = -1 };
    char *host;
    int port;
    if (!split_address(address, &host, &port)) {
        return fail(s, "not of the form HOST:PORT");
    }
    s->fd = probe_dial(host, port);
    free(host);
    if (s->fd < 0) {
        return fail(s, s->fd == -ENXIO ? "no host of that name" : strerror(-s->fd));
    }
    if (fcntl(s->fd, F_SETFL, O_NONBLOCK) < 0) {
        return fail(s, strerror(errno));
    }
    s->connection = connection_new(s->fd, plan);
    return begin_session(s);
}

bool verify_session_auth(struct verify_session *s, const char *line)
{
    const char *colon = strchr(line, ':');
    if (!colon) {
        return fail(s, "credentials are not of the form SCHEME:AUTH");
    }
    const struct auth_packet packet = {
        .scheme = { (const uint8_t *)line, (int32_t)(colon - line) },
        .auth = slice_of_str(colon + 1),
    };
    size_t begin = frame_begin(s);
    put_header(s, XID_AUTH, OP_AUTH);
    auth_packet_encode(&s->out, &packet);
    frame_end(s, begin);
    struct slice frame;
    struct wire w;
    if (!exchange(s, &frame, &w)) {
        return false;
    }
    struct reply_header header;
    bool ok = reply_header_decode(&w, &header) && header.err == ZK_OK;
    drop_frame(s, frame);
    return ok || fail(s, "refuses the credentials");
}

void verify_session_fini(struct verify_session *s)
{
    struct slice frame;
    struct wire w;
    if (s->fd >= 0 && !s->error && s->asked_count == 0) {
        size_t begin = frame_begin(s);
        put_header(s, 1, OP_CLOSE_SESSION);
        frame_end(s, begin);
        exchange(s, &frame, &w);
    }
    if (s->connection) {
        connection_free(s->connection);
    }
    if (s->fd >= 0) {
        close(s->fd);
    }
    buf_fini(&s->in);
    buf_fini(&s->out);
    free(s->asked);
    free(s->error);
}

/* ---- turns ----------------------------------------------------------------------------------- */

static bool on_frame(struct verify_session *s, struct slice frame)
{
    struct wire w;
    wire_init(&w, frame.data, (size_t)frame.len);
    struct reply_header header;
    if (!reply_header_decode(&w, &header)) {
        return fail(s, "does not speak ZooKeeper's protocol");
    }
    if (header.err == ZK_SESSION_CLOSED_REQUIRES_AUTH) {
        return fail(s, "requires authentication; use -o auth_file=FILE or -o kerberos");
    }
    if (header.xid == XID_PING) {
        return true;
    }
    if (s->asked_count == 0 || s->asked[s->asked_first].xid != header.xid) {
        return fail(s, "answers what was not asked");
    }
    struct verify_request request = ring_pop(s);
    request.fn(request.arg, header.err, &w);
    return true;
}

static bool read_answers(struct verify_session *s)
{
    struct slice frame;
    if (!receive(s)) {
        return false;
    }
    while (next_frame(s, &frame)) {
        if (!on_frame(s, frame)) {
            return false;
        }
        drop_frame(s, frame);
    }
    return !s->error;
}

static bool keep_alive(struct verify_session *s)
{
    int64_t now_ms = clock_now_ms();
    if (s->asked_count > 0) {
        return now_ms - s->heard_ms < SILENCE_MS || fail(s, "does not answer any more");
    }
    if (now_ms - s->sent_ms > IDLE_MS && buf_readable(&s->out) == 0) {
        size_t begin = frame_begin(s);
        put_header(s, XID_PING, OP_PING);
        frame_end(s, begin);
    }
    return true;
}

bool verify_sessions_turn(struct verify_session sessions[2], int timeout_ms)
{
    struct pollfd fds[2];
    for (int i = 0; i < 2; i++) {
        struct verify_session *s = &sessions[i];
        if (!keep_alive(s)) {
            return false;
        }
        fds[i] = transmit(s);
    }
    if (poll(fds, 2, timeout_ms) < 0 && errno != EINTR) {
        return fail(&sessions[0], strerror(errno));
    }
    for (int i = 0; i < 2; i++) {
        bool readable = fds[i].revents & (POLLIN | POLLHUP | POLLERR);
        if (readable && !read_answers(&sessions[i])) {
            return false;
        }
    }
    return true;
}
