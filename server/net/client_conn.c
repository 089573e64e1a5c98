/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/client_conn.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/tcp_resend.h"
#include "common/xalloc.h"
#include "server/net/frame.h"

/* How long nothing of the rest of the output may leave, and how long the client's end of input may take. */
enum { END_TIMEOUT_MS = 2000 };

/* Room for answers that a client keeps once all have left. */
enum { OUT_KEPT_BYTES = 16384 };

/* EPOLLOUT comes only when much of a socket's buffer is free, so it does not show slow progress. */
enum { PROBE_INTERVAL_MS = 1000 };

/* Of a connect request, which is smaller: nobody gets more memory before it has a session. */
enum { CONNECT_BYTES_MAX = 4096 };

/* Lines about connections that are dropped: a flood of them must not fill the disk. */
enum { DROP_LINES_MAX = 20, DROP_LINES_FILL_MS = 1000 };

static void on_event(void *arg, uint32_t events);
static void on_timer(void *arg);

/* ---- life
 * ----------------------------------------------------------------------------------------- */

void client_conn_env_init(struct client_conn_env *env, struct loop *loop,
                          const struct client_conn_limits *limits,
                          const struct client_conn_ops *ops, void *arg)
{
    *env = (struct client_conn_env){ .loop = loop, .ops = ops, .arg = arg, .limits = *limits };
    list_init(&env->open);
    list_init(&env->ready);
    list_init(&env->backlogged);
    list_init(&env->closed);
    env->scratch = xmalloc(CLIENT_CONN_READ_BYTES);
    token_bucket_init(&env->drop_lines, DROP_LINES_MAX, DROP_LINES_FILL_MS, 1, loop->now_ms);
}

void client_conn_env_fini(struct client_conn_env *env)
{
    zk_assert(list_is_empty(&env->open));
    zk_assert(list_is_empty(&env->closed));
    free(env->scratch);
}

int client_conn_open(struct client_conn_env *env, int fd, const struct peer_address *peer,
                     const struct channel_options *options)
{
    struct client_conn *conn = xcalloc(1, sizeof(*conn));
    conn->env = env;
    conn->timer = (struct loop_timer){ .fn = on_timer, .arg = conn };
    conn->peer = *peer;
    conn->accepted_wall_ms = clock_wall_ms();
    conn->last_read_ms = env->loop->now_ms;
    list_init(&conn->ready_link);
    list_init(&conn->backlog_link);
    int status = channel_accept(&conn->channel, env->loop, fd, options, on_event, conn);
    if (status < 0) {
        free(conn);
        return status;
    }
    list_push_back(&env->open, &conn->link);
    loop_timer_set(env->loop, &conn->timer, env->loop->now_ms + env->limits.sessionless_timeout_ms);
    env->ops->on_open(env->arg, conn);
    zk_assert(conn->out != NULL);
    return 0;
}

void client_conn_attach(struct client_conn *conn, void *user, struct buf *out)
{
    conn->user = user;
    conn->out = out;
}

/* Its output occupies so many bytes now. */
static void count_output(struct client_conn *conn, size_t bytes)
{
    conn->env->out_bytes += bytes - conn->out_counted;
    conn->out_counted = bytes;
    if (bytes == 0) {
        list_remove(&conn->backlog_link);
    } else if (list_is_empty(&conn->backlog_link)) {
        list_push_back(&conn->env->backlogged, &conn->backlog_link);
        conn->progress_ms = conn->env->loop->now_ms;
    }
}

/* The whole buffer counts, since it is freed only when all of it has been sent. */
static void recount_output(struct client_conn *conn)
{
    count_output(conn, buf_readable(conn->out) > 0 ? conn->out->cap : 0);
}

static void make_ready(struct client_conn *conn)
{
    if (list_is_empty(&conn->ready_link)) {
        list_push_back(&conn->env->ready, &conn->ready_link);
    }
}

void client_conn_close(struct client_conn *conn)
{
    if (conn->state == CLIENT_CONN_CLOSED) {
        return;
    }
    conn->state = CLIENT_CONN_CLOSED;
    loop_timer_cancel(conn->env->loop, &conn->timer);
    tcp_resend_as_usual(conn->channel.io.fd);
    channel_close(&conn->channel);
    count_output(conn, 0);
    list_remove(&conn->ready_link);
    list_remove(&conn->link);
    list_push_back(&conn->env->closed, &conn->link);
}

void client_conn_complain(struct client_conn *conn, const char *what, const char *reason)
{
    char peer[80];
    if (token_bucket_take(&conn->env->drop_lines, conn->env->loop->now_ms)) {
        peer_address_format(&conn->peer, peer, sizeof(peer));
        log_warn("net", "%s %s: %s", what, peer, reason);
    }
}

void client_conn_drop(struct client_conn *conn, const char *fmt, ...)
{
    if (conn->state == CLIENT_CONN_CLOSED) {
        return;
    }
    char reason[256];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(reason, sizeof(reason), fmt, ap);
    va_end(ap);
    conn->env->stats.dropped++;
    client_conn_complain(conn, "closing the connection from", reason);
    client_conn_close(conn);
}

struct client_conn *client_conn_take_closed(struct client_conn_env *env)
{
    struct list *link = list_pop_front(&env->closed);
    return link ? list_entry(link, struct client_conn, link) : NULL;
}

void client_conn_free(struct client_conn *conn)
{
    buf_fini(&conn->in);
    free(conn);
}

/* ---- what the socket is asked for
 * ----------------------------------------------------------------- */

static void update_interest(struct client_conn *conn)
{
    uint32_t events = 0;
    if (client_conn_is_reading(conn) || conn->state == CLIENT_CONN_LINGERING) {
        events |= EPOLLIN;
    }
    if (conn->state != CLIENT_CONN_LINGERING && buf_readable(conn->out) > 0) {
        events |= EPOLLOUT;
    }
    channel_want(&conn->channel, events);
}

void client_conn_pause(struct client_conn *conn, enum client_conn_pause reason)
{
    conn->paused |= reason;
    if (conn->state == CLIENT_CONN_OPEN) {
        update_interest(conn);
    }
}

void client_conn_resume(struct client_conn *conn, enum client_conn_pause reason)
{
    conn->paused &= ~(unsigned)reason;
    if (!client_conn_is_reading(conn)) {
        return;
    }
    /* Being paused is not being silent. */
    conn->last_read_ms = conn->env->loop->now_ms;
    update_interest(conn);
    if (buf_readable(&conn->in) > 0) {
        make_ready(conn);
    }
}

/* ---- output
 * --------------------------------------------------------------------------------------- */

/* Nothing of the output is left: tell the client that this was all, and wait until it has seen
 * so. */
static void start_linger(struct client_conn *conn)
{
    if (conn->is_at_end || channel_shut(&conn->channel) < 0) {
        client_conn_close(conn);
        return;
    }
    conn->state = CLIENT_CONN_LINGERING;
    update_interest(conn);
}

/* Who reads the rest, however slowly, shall have it. */
static void prolong_end(struct client_conn *conn)
{
    if (conn->state == CLIENT_CONN_DRAINING) {
        loop_timer_set(conn->env->loop, &conn->timer, conn->env->loop->now_ms + END_TIMEOUT_MS);
    }
}

static void report_progress(struct client_conn *conn)
{
    if (conn->state == CLIENT_CONN_OPEN) {
        conn->is_progress_due = true;
        make_ready(conn);
    }
}

/* The client is not stalled, so it is counted again at the back of the list. */
static void note_progress(struct client_conn *conn)
{
    count_output(conn, 0);
    prolong_end(conn);
    if (conn->paused & (CLIENT_CONN_PAUSE_OUTPUT | CLIENT_CONN_PAUSE_PENDING)) {
        report_progress(conn);
    }
}

static void on_socket_full(struct client_conn *conn)
{
    int bytes = channel_unacknowledged(&conn->channel);
    if (bytes < conn->socket_bytes) {
        note_progress(conn);
    }
    conn->socket_bytes = bytes;
}

static void send_output(struct client_conn *conn)
{
    struct buf *out = conn->out;
    while (buf_readable(out) > 0) {
        ssize_t sent = channel_send(&conn->channel, buf_head(out), buf_readable(out));
        if (sent == -EAGAIN) {
            on_socket_full(conn);
            return;
        }
        if (sent < 0) {
            /* The client is gone, which it may. */
            client_conn_close(conn);
            return;
        }
        conn->env->stats.bytes_sent += sent;
        buf_consume(out, (size_t)sent);
        note_progress(conn);
    }
    /* What a burst has needed is not kept for each client. */
    if (out->cap > OUT_KEPT_BYTES) {
        buf_fini(out);
    }
}

static void drop_slow_reader(struct client_conn *conn)
{
    client_conn_drop(
        conn, "it does not read its replies; %zu bytes are queued for it, %zu for all clients",
        buf_readable(conn->out), conn->env->out_bytes);
    buf_fini(conn->out); /* more replies may be produced before on_close */
}

/* Between half and the whole of the limit nothing changes, so that it does not flutter. */
static void check_output(struct client_conn *conn)
{
    const struct client_conn_limits *limits = &conn->env->limits;
    size_t waiting = buf_readable(conn->out);
    if (waiting > limits->out_bytes_max) {
        drop_slow_reader(conn);
    } else if (waiting > limits->out_pause_bytes) {
        client_conn_pause(conn, CLIENT_CONN_PAUSE_OUTPUT);
    } else if ((conn->paused & CLIENT_CONN_PAUSE_OUTPUT) &&
               waiting <= limits->out_pause_bytes / 2) {
        client_conn_resume(conn, CLIENT_CONN_PAUSE_OUTPUT);
    }
    if (conn->awaits_drain) {
        client_conn_await_drain(conn);
    }
}

void client_conn_await_drain(struct client_conn *conn)
{
    conn->awaits_drain = buf_readable(conn->out) > 0;
    if (!conn->awaits_drain) {
        report_progress(conn);
    }
}

void client_conn_flush(struct client_conn *conn)
{
    if (conn->state != CLIENT_CONN_OPEN && conn->state != CLIENT_CONN_DRAINING) {
        return;
    }
    send_output(conn);
    if (conn->state == CLIENT_CONN_CLOSED) {
        return;
    }
    recount_output(conn);
    if (conn->state == CLIENT_CONN_DRAINING && buf_readable(conn->out) == 0 &&
        channel_backlog(&conn->channel) == 0) {
        start_linger(conn);
    } else {
        update_interest(conn);
        if (conn->state == CLIENT_CONN_OPEN) {
            check_output(conn);
        }
    }
}

static bool is_over_ceiling(const struct client_conn_env *env)
{
    return env->out_bytes > env->limits.out_ceiling && !list_is_empty(&env->backlogged);
}

static struct client_conn *longest_stalled(const struct client_conn_env *env)
{
    return list_entry(env->backlogged.next, struct client_conn, backlog_link);
}

/* A connection is closed only if its socket takes nothing. */
static void enforce_ceiling(struct client_conn_env *env)
{
    while (is_over_ceiling(env)) {
        struct client_conn *conn = longest_stalled(env);
        size_t waiting = buf_readable(conn->out);
        client_conn_flush(conn);
        if (conn->state != CLIENT_CONN_CLOSED && buf_readable(conn->out) == waiting) {
            drop_slow_reader(conn);
        }
    }
}

/* A flush moves a connection that has made progress to the back of the list. */
static void probe_backlogged(struct client_conn_env *env)
{
    const struct list *last = env->backlogged.prev;
    list_for_each_safe (link, next, &env->backlogged) {
        client_conn_flush(list_entry(link, struct client_conn, backlog_link));
        if (link == last) {
            break;
        }
    }
}

static void drop_stalled(struct client_conn_env *env)
{
    int64_t now_ms = env->loop->now_ms;
    if (now_ms < env->probe_ms) {
        return;
    }
    env->probe_ms = now_ms + PROBE_INTERVAL_MS;
    probe_backlogged(env);
    bool is_at_limit = client_conn_room(env) <= 0;
    while (is_at_limit && !list_is_empty(&env->backlogged) &&
           now_ms - longest_stalled(env)->progress_ms >= env->limits.stall_timeout_ms) {
        drop_slow_reader(longest_stalled(env));
    }
}

void client_conn_finish(struct client_conn *conn)
{
    if (conn->state != CLIENT_CONN_OPEN) {
        return;
    }
    conn->state = CLIENT_CONN_DRAINING;
    list_remove(&conn->ready_link);
    loop_timer_set(conn->env->loop, &conn->timer, conn->env->loop->now_ms + END_TIMEOUT_MS);
    client_conn_flush(conn);
}

/* ---- input
 * ---------------------------------------------------------------------------------------- */

/* True: the bytes are a word, and the connection is on its way out. */
static bool take_word(struct client_conn *conn, const uint8_t *bytes, size_t len)
{
    if (conn->has_first || len < FRAME_HEADER_BYTES) {
        return false;
    }
    conn->has_first = true;
    if (!conn->env->ops->on_word(conn->env->arg, conn, bytes, len)) {
        return false;
    }
    if (conn->paused & CLIENT_CONN_PAUSE_WORD) {
        loop_timer_cancel(conn->env->loop, &conn->timer);
    } else {
        client_conn_finish(conn);
    }
    return true;
}

static void deliver(struct client_conn *conn, const uint8_t *body, size_t len)
{
    if (!conn->has_frame) {
        conn->has_frame = true;
        loop_timer_cancel(conn->env->loop, &conn->timer);
    }
    conn->env->ops->on_frame(conn->env->arg, conn, body, len);
    if (conn->state != CLIENT_CONN_OPEN) {
        return;
    }
    /* One read can hold thousands of requests for large replies, and one turn the reads of hundreds of clients. */
    if (buf_readable(conn->out) > conn->env->limits.out_pause_bytes) {
        client_conn_pause(conn, CLIENT_CONN_PAUSE_OUTPUT);
    }
    recount_output(conn);
    enforce_ceiling(conn->env);
}

static int32_t frame_bytes_max(const struct client_conn *conn)
{
    int32_t max = conn->env->limits.frame_bytes_max;
    if (conn->admitted_bytes > 0) {
        return conn->admitted_bytes;
    }
    return conn->has_frame || max < CONNECT_BYTES_MAX ? max : CONNECT_BYTES_MAX;
}

/* Decides on a frame over the limit at the start of bytes. True: bytes from *done on can be cut further; else more of it
 * must come, or the connection is dropped. */
static bool take_oversized(struct client_conn *conn, const uint8_t *bytes, size_t len,
                           int32_t body_len, size_t *done)
{
    const struct client_conn_env *env = conn->env;
    int64_t largest = (int64_t)env->limits.frame_bytes_max * CLIENT_CONN_OVERSIZED_TIMES;
    bool may_be_request = conn->has_frame && body_len > 0 && body_len <= largest;
    if (may_be_request && len < FRAME_HEADER_BYTES + CLIENT_CONN_OVERSIZED_BYTES) {
        return false;
    }
    enum client_conn_verdict verdict =
        may_be_request
            ? env->ops->on_oversized(env->arg, conn, bytes + FRAME_HEADER_BYTES, body_len)
            : CLIENT_CONN_REFUSED;
    switch (verdict) {
    case CLIENT_CONN_ADMITTED:
        conn->admitted_bytes = body_len;
        return true;
    case CLIENT_CONN_ANSWERED:
        conn->skip_bytes = (size_t)body_len - CLIENT_CONN_OVERSIZED_BYTES;
        *done += FRAME_HEADER_BYTES + CLIENT_CONN_OVERSIZED_BYTES;
        return true;
    default:
        client_conn_drop(conn, "frame of %d bytes, the limit is %d", body_len,
                         frame_bytes_max(conn));
        return false;
    }
}

/* Delivers the frames at the start of bytes until one is incomplete or the connection does not
 * want any more. Returns how many bytes are done with. */
static size_t cut_frames(struct client_conn *conn, const uint8_t *bytes, size_t len)
{
    size_t done = 0;
    while (client_conn_is_reading(conn)) {
        int32_t body_len = 0;
        size_t skipped = len - done < conn->skip_bytes ? len - done : conn->skip_bytes;
        done += skipped;
        conn->skip_bytes -= skipped;
        if (take_word(conn, bytes + done, len - done)) {
            return len;
        }
        enum frame_status status =
            frame_next(bytes + done, len - done, frame_bytes_max(conn), &body_len);
        if (status == FRAME_PARTIAL) {
            break;
        }
        if (status == FRAME_BAD) {
            if (!take_oversized(conn, bytes + done, len - done, body_len, &done)) {
                break;
            }
            continue;
        }
        conn->admitted_bytes = 0;
        deliver(conn, bytes + done + FRAME_HEADER_BYTES, (size_t)body_len);
        done += FRAME_HEADER_BYTES + (size_t)body_len;
    }
    return done;
}

/* The connection's own buffer exists only while there is something in it. */
static void cut_buffered(struct client_conn *conn)
{
    size_t done = cut_frames(conn, buf_head(&conn->in), buf_readable(&conn->in));
    buf_consume(&conn->in, done);
    if (buf_readable(&conn->in) == 0) {
        buf_fini(&conn->in);
    }
}

static void take_bytes(struct client_conn *conn, const uint8_t *bytes, size_t len)
{
    conn->env->stats.bytes_received += (int64_t)len;
    conn->last_read_ms = conn->env->loop->now_ms;
    if (buf_readable(&conn->in) > 0) {
        buf_append(&conn->in, bytes, len);
        cut_buffered(conn);
        return;
    }
    size_t done = cut_frames(conn, bytes, len);
    if (conn->state == CLIENT_CONN_OPEN) {
        buf_append(&conn->in, bytes + done, len - done);
    }
}

/* A client that can do no TLS comes again and again, so this is told once in a while. */
static void tell_failure(struct client_conn *conn)
{
    struct client_conn_env *env = conn->env;
    const char *error = channel_error(&conn->channel);
    env->stats.tls_failed += error != NULL;
    if (error && quiet_may_tell(&env->tls_failures, env->loop->now_ms)) {
        log_warn("net", "closing the connection from %s: %s; TLS failures so far: %" PRId64,
                 conn->peer.host, error, env->stats.tls_failed);
    }
}

/* Bytes received, 0 if there are none now, -1 at the end of input or after an error. */
static ssize_t receive(struct client_conn *conn)
{
    ssize_t got = channel_recv(&conn->channel, conn->env->scratch, CLIENT_CONN_READ_BYTES);
    if (got > 0) {
        return got;
    }
    if (got == -EAGAIN) {
        return 0;
    }
    conn->is_at_end = true;
    tell_failure(conn);
    return -1;
}

/* Once, as soon as a handshake is over: a certificate says more about the client than its address does. */
static void tell_certificate(struct client_conn *conn)
{
    if (conn->is_certificate_told || !channel_is_open(&conn->channel)) {
        return;
    }
    conn->is_certificate_told = true;
    X509 *certificate = channel_certificate(&conn->channel);
    if (certificate) {
        conn->env->ops->on_certificate(conn->env->arg, conn, certificate);
    }
}

static void on_readable(struct client_conn *conn)
{
    ssize_t got = receive(conn);
    if (got < 0) {
        client_conn_close(conn);
        return;
    }
    tell_certificate(conn);
    if (got > 0 && conn->state == CLIENT_CONN_OPEN) {
        take_bytes(conn, conn->env->scratch, (size_t)got);
    }
}

static void on_event(void *arg, uint32_t events)
{
    struct client_conn *conn = arg;
    if (events & EPOLLOUT) {
        client_conn_flush(conn);
    }
    bool wants_input = (conn->channel.wanted & EPOLLIN) || !channel_is_open(&conn->channel);
    if ((events & EPOLLIN) && wants_input && conn->state != CLIENT_CONN_CLOSED) {
        on_readable(conn);
    } else if (events & (EPOLLERR | EPOLLHUP)) {
        /* Gone in both directions, and nobody waits for what can still be read. */
        client_conn_close(conn);
    }
}

void client_conn_serve_ready(struct client_conn_env *env)
{
    enforce_ceiling(env);
    drop_stalled(env);
    /* Those that become ready meanwhile wait for the next turn. */
    struct list now;
    list_init(&now);
    struct list *link;
    while ((link = list_pop_front(&env->ready)) != NULL) {
        list_push_back(&now, link);
    }
    while ((link = list_pop_front(&now)) != NULL) {
        struct client_conn *conn = list_entry(link, struct client_conn, ready_link);
        if (conn->is_progress_due) {
            conn->is_progress_due = false;
            env->ops->on_progress(env->arg, conn);
        }
        if (buf_readable(&conn->in) > 0) {
            cut_buffered(conn);
        }
    }
}

bool client_conn_has_ready(const struct client_conn_env *env)
{
    return !list_is_empty(&env->ready) || is_over_ceiling(env);
}

/* ---- time
 * ----------------------------------------------------------------------------------------- */

void client_conn_set_idle_timeout(struct client_conn *conn, int timeout_ms)
{
    conn->idle_timeout_ms = timeout_ms;
    if (conn->state != CLIENT_CONN_OPEN) {
        return;
    }
    if (timeout_ms > 0) {
        loop_timer_set(conn->env->loop, &conn->timer, conn->env->loop->now_ms + timeout_ms);
    } else {
        loop_timer_cancel(conn->env->loop, &conn->timer);
    }
}

/* Reading only notes the time, which is cheaper than moving the timer with every request. */
static void check_idle(struct client_conn *conn)
{
    int64_t now_ms = conn->env->loop->now_ms;
    int64_t deadline_ms = (conn->paused ? now_ms : conn->last_read_ms) + conn->idle_timeout_ms;
    if (deadline_ms > now_ms) {
        loop_timer_set(conn->env->loop, &conn->timer, deadline_ms);
    } else {
        client_conn_drop(conn, "idle timeout, no data for %d ms", conn->idle_timeout_ms);
    }
}

static void on_timer(void *arg)
{
    struct client_conn *conn = arg;
    if (conn->state != CLIENT_CONN_OPEN) {
        client_conn_close(conn);
    } else if (!conn->has_frame) {
        conn->env->stats.sessionless_expired++;
        client_conn_drop(conn, "no connect request within %d ms",
                         conn->env->limits.sessionless_timeout_ms);
    } else {
        check_idle(conn);
    }
}
