/* SPDX-License-Identifier: Apache-2.0 */
#include "client/connection.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "common/xalloc.h"
#include "client/sasl_handshake.h"
#include "client/tls_layer.h"
#include "client/security.h"

enum { OUT_BYTES = 1 << 16, IN_BYTES = 1 << 16, SOME_BYTES = 4096 };

struct connection {
    int fd;
    struct tls_layer *tls;            /* owned; NULL without TLS */
    struct sasl_handshake *handshake; /* owned; NULL if there is no SASL login */
    bool is_full;                     /* the last connection_send did not accept all of its data */
    bool hides_watches;               /* clear the watch flag in outgoing reads */
    bool is_drained;                  /* the last read emptied the socket */
    size_t out_len;                   /* the number of bytes in the output buffer */
    size_t in_begin, in_end;          /* the range of unread bytes in the input buffer */
    size_t out_cap;       /* the output buffer's size; grows for a large inserted request */
    uint8_t *out;         /* owned; requests that have not been written to the socket yet */
    uint8_t in[IN_BYTES]; /* replies that the caller has not read yet */
};

struct connection *connection_new(int fd, const struct connection_plan *plan)
{
    struct connection *c = xcalloc(1, sizeof(*c));
    c->fd = fd;
    c->out_cap = OUT_BYTES;
    c->out = xmalloc(c->out_cap);
    c->tls = plan->tls ? tls_layer_new(fd, plan->tls, plan->host, plan->security) : NULL;
    if (plan->security && plan->security->has_tls && !plan->tls) {
        /* TLS is required but unavailable, so make sure that nothing is sent in plain text. */
        shutdown(fd, SHUT_RDWR);
    }
    if (!plan->skips_login && plan->security && security_has_login(plan->security)) {
        c->handshake = xcalloc(1, sizeof(*c->handshake));
        sasl_handshake_init(c->handshake, plan->security, plan->host, plan->may_wait);
        c->handshake->asks_identity = plan->asks_identity;
    }
    return c;
}

/* ---- socket I/O ------------------------------------------------------------------------------ */

/* Sends the buffered output, followed by data. Returns how many bytes of data were sent. If a plain
 * socket is broken, all of data counts as sent. */
static size_t put(struct connection *c, const void *data, size_t len)
{
    if (c->tls) {
        if (c->out_len > 0 && tls_layer_send(c->tls, c->out, c->out_len)) {
            c->out_len = 0;
        }
        return c->out_len == 0 && tls_layer_send(c->tls, data, len) ? len : 0;
    }
    if (c->out_len + len == 0) {
        return 0;
    }
    struct iovec parts[] = { { c->out, c->out_len }, { (void *)data, len } };
    const struct msghdr message = { .msg_iov = parts, .msg_iovlen = 2 };
    ssize_t sent = sendmsg(c->fd, &message, MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR) {
        shutdown(c->fd, SHUT_RDWR); /* the next recv or poll will report the failure */
        c->out_len = 0;
        return len;
    }
    size_t left = sent > 0 ? (size_t)sent : 0;
    size_t gathered = left < c->out_len ? left : c->out_len;
    c->out_len -= gathered;
    memmove(c->out, c->out + gathered, c->out_len);
    return left - gathered;
}

static ssize_t take_secret(struct connection *c, void *data, size_t len, int flags)
{
    ssize_t plain;
    do {
        put(c, NULL, 0); /* buffered output may have been waiting for the TLS handshake */
        plain = tls_layer_recv(c->tls, c->in, sizeof(c->in), flags, &c->is_drained);
    } while (plain == 0 && !tls_layer_is_ended(c->tls));
    if (plain <= 0) {
        return plain;
    }
    size_t taken = (size_t)plain < len ? (size_t)plain : len;
    memcpy(data, c->in, taken);
    c->in_begin = taken;
    c->in_end = (size_t)plain;
    return (ssize_t)taken;
}

/* Reads the available input from the socket. Up to len bytes go into data, and the rest is buffered
 * for later. The return value is like that of recv(2). */
static ssize_t take(struct connection *c, void *data, size_t len, int flags)
{
    if (c->tls) {
        return take_secret(c, data, len, flags);
    }
    struct iovec parts[] = { { data, len }, { c->in, sizeof(c->in) } };
    struct msghdr message = { .msg_iov = parts, .msg_iovlen = 2 };
    ssize_t got = recvmsg(c->fd, &message, flags);
    if (got < (ssize_t)len) {
        return got;
    }
    c->in_begin = 0;
    c->in_end = (size_t)got - len;
    c->is_drained = c->in_end < sizeof(c->in);
    return (ssize_t)len;
}

/* Returns true if there is output to send as soon as the socket is writable. The argument `more` is
 * true if the caller has unsent data of its own. */
static bool waits_for_room(const struct connection *c, bool more)
{
    bool has_some = c->out_len > 0 || more;
    return c->tls ? tls_layer_wants_room(c->tls, has_some) : has_some;
}

void connection_free(struct connection *c)
{
    put(c, NULL, 0);
    tls_layer_free(c->tls);
    if (c->handshake) {
        sasl_handshake_fini(c->handshake);
        free(c->handshake);
    }
    free(c->out);
    free(c);
}

/* ---- sending and receiving for the caller ---------------------------------------------------- */

bool connection_flush(struct connection *c)
{
    put(c, NULL, 0);
    return !waits_for_room(c, c->is_full);
}

bool connection_wants_room(const struct connection *c)
{
    return waits_for_room(c, false);
}

static bool has_room(const struct connection *c, size_t len)
{
    return len <= c->out_cap - c->out_len;
}

static void gather(struct connection *c, const void *data, size_t len)
{
    if (len > 0) { /* an empty buffer's data may be NULL */
        memcpy(c->out + c->out_len, data, len);
        c->out_len += len;
    }
}

bool connection_insert(struct connection *c, const void *frame, size_t len)
{
    if (len > c->out_cap) {
        c->out_cap = len;
        c->out = xrealloc(c->out, c->out_cap);
    }
    if (c->is_full || !has_room(c, len)) {
        return false;
    }
    gather(c, frame, len);
    return true;
}

void connection_hide_watches(struct connection *c, bool hides)
{
    c->hides_watches = hides && !c->is_full;
}

/* Returns true if the request is a read that ends with a watch flag. Such a request consists of the
 * xid, the type, the path and the flag. The length prefix is sent separately before it. */
static bool is_watching_read(const uint8_t *request, size_t len)
{
    enum { TYPE_AT = 4, PATH_AT = 8 };
    enum { EXISTS = 3, GET_DATA = 4, GET_CHILDREN = 8, GET_CHILDREN2 = 12 };
    uint32_t bytes = 0;
    if (len <= PATH_AT) {
        return false;
    }
    memcpy(&bytes, request + TYPE_AT, sizeof(bytes));
    uint32_t type = ntohl(bytes);
    return type == EXISTS || type == GET_DATA || type == GET_CHILDREN || type == GET_CHILDREN2;
}

ssize_t connection_send(struct connection *c, const void *data, size_t len)
{
    size_t taken = len;
    if (has_room(c, len)) {
        gather(c, data, len);
        if (c->hides_watches && is_watching_read(data, len)) {
            c->out[c->out_len - 1] = false;
        }
    } else {
        taken = put(c, data, len);
    }
    c->is_full = taken < len;
    if (taken == 0 && len > 0) {
        errno = EAGAIN;
        return -1;
    }
    return (ssize_t)taken;
}

bool connection_has_input(const struct connection *c)
{
    const struct sasl_handshake *g = c->handshake;
    return c->in_begin < c->in_end ||
           (g && g->state == SASL_HANDSHAKE_DONE && buf_readable(&g->held) > 0);
}

bool connection_was_drained(struct connection *c)
{
    bool was_drained = c->is_drained && !connection_has_input(c);
    c->is_drained = c->is_drained && !was_drained;
    return was_drained;
}

/* Returns buffered input if there is any, and otherwise reads from the socket. */
static ssize_t receive(struct connection *c, void *data, size_t len, int flags)
{
    size_t there = c->in_end - c->in_begin;
    if (there == 0) {
        put(c, NULL, 0); /* send the buffered requests before waiting for their replies */
        return take(c, data, len, flags);
    }
    size_t taken = len < there ? len : there;
    memcpy(data, c->in + c->in_begin, taken);
    c->in_begin += taken;
    c->is_drained = c->is_drained && taken == len;
    return (ssize_t)taken;
}

/* Advances the SASL login as far as the available input allows. Returns true once the login is
 * complete. Otherwise it returns false, and errno gives the reason. */
static bool pass_gate(struct connection *c, int flags)
{
    struct sasl_handshake *g = c->handshake;
    while (g->state < SASL_HANDSHAKE_DONE) {
        uint8_t some[SOME_BYTES];
        ssize_t got = receive(c, some, sizeof(some), flags);
        if (got < 0) {
            return false;
        }
        if (got == 0) {
            sasl_handshake_end(g);
            break;
        }
        sasl_handshake_receive(g, some, (size_t)got);
        connection_send(c, buf_head(&g->out), buf_readable(&g->out));
        buf_consume(&g->out, buf_readable(&g->out));
    }
    errno = EPROTO;
    return g->state == SASL_HANDSHAKE_DONE;
}

ssize_t connection_recv(struct connection *c, void *data, size_t len, int flags)
{
    if (c->handshake && !pass_gate(c, flags)) {
        return -1;
    }
    struct buf *held = c->handshake ? &c->handshake->held : NULL;
    if (!held || buf_readable(held) == 0) {
        return receive(c, data, len, flags);
    }
    size_t taken = len < buf_readable(held) ? len : buf_readable(held);
    memcpy(data, buf_head(held), taken);
    buf_consume(held, taken);
    return (ssize_t)taken;
}

const struct identity *connection_identity(const struct connection *c)
{
    return c->handshake && c->handshake->state == SASL_HANDSHAKE_DONE ? &c->handshake->identity
                                                                      : NULL;
}

bool connection_is_refused(const struct connection *c)
{
    return c->handshake && c->handshake->is_refused;
}

bool connection_lacks_who_am_i(const struct connection *c)
{
    return c->handshake && c->handshake->lacks_who_am_i;
}

const char *connection_error(const struct connection *c)
{
    if (c->handshake && c->handshake->error) {
        return c->handshake->error;
    }
    return c->tls ? tls_layer_error(c->tls) : "";
}
