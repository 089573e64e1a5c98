/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/election_conn.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/clock.h"
#include "common/xalloc.h"
#include "server/net/frame.h"

/* The first long of a handshake: one address follows, or several with '|' between them. A server older
 * than 3.5 sends its sid there, and nothing more. */
enum { PROTOCOL_ONE_ADDRESS = -65536, PROTOCOL_ADDRESSES = -65535 };

enum { READ_BYTES = 64 * 1024 };

/* ---- life --------------------------------------------------------------------------------------------- */

static void on_event(void *arg, uint32_t events);
static void on_login(void *arg);
static bool flush(struct election_conn *conn);

static void lose(struct election_conn *conn, const char *why)
{
    conn->ops->on_lost(conn->arg, conn, why);
    election_conn_close(conn);
}

static void on_timeout(void *arg)
{
    lose(arg, "handshake timeout");
}

static struct election_conn *conn_new(struct loop *loop, int fd,
                                      const struct election_conn_ops *ops, void *arg)
{
    struct election_conn *conn = xcalloc(1, sizeof(*conn));
    conn->loop = loop;
    conn->peer = member_socket_peer(fd);
    conn->timer = (struct loop_timer){ .fn = on_timeout, .arg = conn };
    conn->ops = ops;
    conn->arg = arg;
    list_init(&conn->link);
    return conn;
}

struct election_conn *election_conn_accept(struct loop *loop, int fd,
                                           const struct members *members,
                                           int handshake_timeout_ms,
                                           const struct election_conn_ops *ops, void *arg)
{
    struct election_conn *conn = conn_new(loop, fd, ops, arg);
    if (channel_accept(&conn->channel, loop, fd, &members->accept, on_event, conn) < 0) {
        free(conn);
        return NULL;
    }
    conn->members = members;
    loop_timer_set(loop, &conn->timer, clock_now_ms() + handshake_timeout_ms);
    return conn;
}

void election_conn_close(struct election_conn *conn)
{
    if (conn->state == ELECTION_CONN_CLOSED) {
        return;
    }
    if (conn->login.state == QUORUM_AUTH_REFUSED) {
        flush(conn); /* the other side shall hear of it */
    }
    conn->state = ELECTION_CONN_CLOSED;
    quorum_auth_end(&conn->login);
    loop_timer_cancel(conn->loop, &conn->timer);
    channel_close(&conn->channel);
}

void election_conn_free(struct election_conn *conn)
{
    election_conn_close(conn);
    list_remove(&conn->link);
    buf_fini(&conn->in);
    buf_fini(&conn->out);
    free(conn->addresses);
    free(conn);
}

/* ---- output ---------------------------------------------------------------------------------------------- */

/* False: the connection is gone. */
static bool flush(struct election_conn *conn)
{
    while (buf_readable(&conn->out) > 0) {
        ssize_t sent =
            channel_send(&conn->channel, buf_head(&conn->out), buf_readable(&conn->out));
        if (sent < 0 && sent != -EAGAIN) {
            return false;
        }
        if (sent < 0) {
            break;
        }
        buf_consume(&conn->out, (size_t)sent);
    }
    channel_want(&conn->channel, buf_readable(&conn->out) > 0 ? EPOLLIN | EPOLLOUT : EPOLLIN);
    return true;
}

void election_conn_send(struct election_conn *conn, const void *body, size_t len)
{
    zk_assert(conn->state == ELECTION_CONN_OPEN);
    zk_assert(election_conn_is_drained(conn));
    put_int(&conn->out, (int32_t)len);
    buf_append(&conn->out, body, len);
    flush(conn); /* an error shows again when the loop looks at the socket */
}

struct election_conn *election_conn_dialled(struct loop *loop, int fd, int64_t sid,
                                            const struct members *members,
                                            const char *host, struct slice handshake,
                                            const struct election_conn_ops *ops, void *arg)
{
    struct election_conn *conn = conn_new(loop, fd, ops, arg);
    if (channel_dialled(&conn->channel, loop, fd, &members->dial, host, on_event, conn) < 0) {
        free(conn);
        return NULL;
    }
    conn->state = ELECTION_CONN_OPEN;
    conn->sid = sid;
    buf_append(&conn->out, handshake.data, slice_size(handshake));
    flush(conn); /* in one segment: Apache reads the address with one call */
    quorum_auth_connect(&conn->login, conn->peer.text, members->logins, host, &conn->out, on_login,
                        conn);
    return conn;
}

void election_handshake_encode(struct buf *out, const struct quorum_server *self)
{
    struct buf text = BUF_EMPTY;
    for (size_t i = 0; i < self->address_count; i++) {
        const struct quorum_address *a = &self->addresses[i];
        buf_printf(&text, strchr(a->host, ':') ? "%s[%s]:%d" : "%s%s:%d", i > 0 ? "|" : "", a->host,
                   a->election_port);
    }
    put_long(out, self->address_count > 1 ? PROTOCOL_ADDRESSES : PROTOCOL_ONE_ADDRESS);
    put_long(out, self->sid);
    put_slice(out, (struct slice){ text.data, (int32_t)text.len });
    buf_fini(&text);
}

/* ---- input ------------------------------------------------------------------------------------------------- */

/* Of a member, the address in it is not used: ours for that sid is the one the operator wrote (E7). Bytes
 * taken; 0: more must come; -1: not a handshake. */
static ssize_t parse_handshake(const uint8_t *bytes, size_t len, int64_t *sid,
                               struct slice *addresses)
{
    struct wire w;
    wire_init(&w, bytes, len);
    int64_t version = wire_long(&w);
    if (!wire_ok(&w)) {
        return 0;
    }
    *sid = version;
    if (version >= 0) {
        return 8;
    }
    if (version != PROTOCOL_ONE_ADDRESS && version != PROTOCOL_ADDRESSES) {
        return -1;
    }
    *sid = wire_long(&w);
    int32_t address_len = wire_int(&w);
    if (!wire_ok(&w)) {
        return 0;
    }
    if (address_len <= 0 || address_len > ELECTION_ADDRESS_BYTES_MAX) {
        return -1;
    }
    *addresses = (struct slice){ w.at, address_len };
    return wire_left(&w) < (size_t)address_len ? 0 : 20 + (ssize_t)address_len;
}

/* A wildcard names no host: of several addresses, the next one may. */
static bool is_wildcard(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 ||
           strcmp(host, "0:0:0:0:0:0:0:0") == 0;
}

static bool parse_one_address(const char *at, size_t len, char **host, int *port)
{
    const char *colon = memrchr(at, ':', len);
    if (!colon || colon == at) {
        return false;
    }
    size_t host_len = (size_t)(colon - at);
    bool has_brackets = at[0] == '[' && colon[-1] == ']';
    long number = strtol(colon + 1, NULL, 10);
    char *name = has_brackets ? xstrndup(at + 1, host_len - 2) : xstrndup(at, host_len);
    if (number <= 0 || number > 65535 || name[0] == '\0' || is_wildcard(name)) {
        free(name);
        return false;
    }
    *host = name;
    *port = (int)number;
    return true;
}

bool election_address_parse(struct slice addresses, char **host, int *port)
{
    char *text = xstrndup((const char *)addresses.data, slice_size(addresses));
    bool found = false;
    for (const char *at = text; !found && *at != '\0';) {
        size_t len = strcspn(at, "|");
        found = parse_one_address(at, len, host, port);
        at += len + (at[len] == '|');
    }
    free(text);
    return found;
}

static void take_handshake(struct election_conn *conn)
{
    int64_t sid;
    struct slice addresses = SLICE_NULL;
    ssize_t taken =
        parse_handshake(buf_head(&conn->in), buf_readable(&conn->in), &sid, &addresses);
    if (taken < 0) {
        lose(conn, "malformed election handshake");
    } else if (taken > 0) {
        conn->addresses = slice_is_null(addresses)
                              ? NULL
                              : xstrndup((const char *)addresses.data, slice_size(addresses));
        buf_consume(&conn->in, (size_t)taken);
        loop_timer_cancel(conn->loop, &conn->timer);
        conn->sid = sid;
        conn->state = ELECTION_CONN_LOGIN;
        quorum_auth_accept(&conn->login, conn->peer.text, conn->members->logins,
                           &conn->members->config, &conn->out, on_login, conn);
    }
}

/* What has come in goes to a login first. False: that is not over. */
static bool take_login(struct election_conn *conn)
{
    quorum_auth_take(&conn->login, &conn->in);
    if (conn->login.state == QUORUM_AUTH_REFUSED) {
        lose(conn, conn->login.error);
        return false;
    }
    if (conn->login.state == QUORUM_AUTH_IN_PROGRESS) {
        return false;
    }
    if (conn->state == ELECTION_CONN_LOGIN) {
        conn->state = ELECTION_CONN_OPEN;
        conn->ops->on_handshake(conn->arg, conn, conn->sid,
                                conn->addresses ? slice_of_str(conn->addresses) : SLICE_NULL);
    }
    return true;
}

static void take_messages(struct election_conn *conn)
{
    while (conn->state == ELECTION_CONN_OPEN) {
        int32_t len = 0;
        enum frame_status status = frame_next(buf_head(&conn->in), buf_readable(&conn->in),
                                              ELECTION_MESSAGE_BYTES_MAX, &len);
        if (status == FRAME_PARTIAL) {
            return;
        }
        if (status == FRAME_BAD || len == 0) {
            lose(conn, "invalid message length");
            return;
        }
        conn->ops->on_message(conn->arg, conn, buf_head(&conn->in) + FRAME_HEADER_BYTES,
                              (size_t)len);
        buf_consume(&conn->in, FRAME_HEADER_BYTES + (size_t)len);
    }
}

static void take_on(struct election_conn *conn)
{
    if (conn->state == ELECTION_CONN_HANDSHAKE) {
        take_handshake(conn);
    }
    if ((conn->state == ELECTION_CONN_LOGIN || conn->state == ELECTION_CONN_OPEN) &&
        take_login(conn)) {
        take_messages(conn);
    }
}

static void on_login(void *arg)
{
    struct election_conn *conn = arg;
    bool is_ours = conn->login.is_ours;
    if (!flush(conn)) {
        lose(conn, "connection error");
        return;
    }
    take_on(conn);
    if (is_ours && conn->state == ELECTION_CONN_OPEN && election_conn_is_drained(conn)) {
        conn->ops->on_drained(conn->arg, conn);
    }
}

static void on_readable(struct election_conn *conn)
{
    bool was_open = channel_is_open(&conn->channel);
    ssize_t got = channel_recv(&conn->channel, buf_reserve(&conn->in, READ_BYTES), READ_BYTES);
    if (!was_open && channel_is_open(&conn->channel) && conn->state == ELECTION_CONN_OPEN) {
        conn->ops->on_secured(conn->arg, conn);
        if (conn->state == ELECTION_CONN_CLOSED) {
            return;
        }
    }
    if (got == -EAGAIN) {
        return;
    }
    if (got == 0 && conn->state == ELECTION_CONN_LOGIN) {
        /* Who only wants us to dial back says who it is, and goes. */
        quorum_auth_take_end(&conn->login);
        take_on(conn);
        if (conn->state == ELECTION_CONN_CLOSED) {
            return;
        }
    }
    if (got <= 0) {
        const char *error = channel_error(&conn->channel);
        lose(conn, got == 0 ? "it has closed the connection" : error ? error : "connection error");
        return;
    }
    conn->in.len += (size_t)got;
    take_on(conn);
}

static void on_event(void *arg, uint32_t events)
{
    struct election_conn *conn = arg;
    if (events & EPOLLOUT) {
        if (!flush(conn)) {
            lose(conn, "connection error");
        } else if (election_conn_is_drained(conn)) {
            conn->ops->on_drained(conn->arg, conn);
        }
    }
    if ((events & (EPOLLIN | EPOLLERR | EPOLLHUP)) && conn->state != ELECTION_CONN_CLOSED) {
        on_readable(conn);
    }
}
