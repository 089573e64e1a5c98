/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/channel.h"

#include <errno.h>
#include <linux/sockios.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/assert.h"
#include "common/clock.h"

/* One receive of encrypted bytes: with the record that it may complete it fits the smallest room. */
enum { WIRE_READ_BYTES = CHANNEL_RECV_BYTES_MIN - TLS_RECORD_BYTES };

static void update_events(struct channel *ch)
{
    uint32_t events = ch->state == CHANNEL_OPEN       ? ch->wanted
                      : ch->state == CHANNEL_CHECKING ? 0
                                                      : EPOLLIN;
    if (channel_backlog(ch) > 0) {
        events |= EPOLLOUT;
    }
    if (channel_backlog(ch) > CHANNEL_WIRE_BYTES) {
        events &= ~(uint32_t)EPOLLIN;
    }
    loop_io_change(ch->loop, &ch->io, events);
}

static int fail(struct channel *ch, int err, const char *error)
{
    ch->state = CHANNEL_FAILED;
    if (!ch->error) {
        ch->error = error;
    }
    return err;
}

static void become_open(struct channel *ch)
{
    ch->state = CHANNEL_OPEN;
    loop_timer_cancel(ch->loop, &ch->timer);
}

/* ---- the socket ------------------------------------------------------------------------------ */

static ssize_t socket_recv(struct channel *ch, void *bytes, size_t size, int flags)
{
    ssize_t got = recv(ch->io.fd, bytes, size, flags);
    if (got < 0) {
        return errno == EINTR || errno == EAGAIN ? -EAGAIN : fail(ch, -errno, NULL);
    }
    return got;
}

static ssize_t socket_send(struct channel *ch, const uint8_t *bytes, size_t len)
{
    ssize_t sent;
    do {
        sent = send(ch->io.fd, bytes, len, MSG_NOSIGNAL);
    } while (sent < 0 && errno == EINTR);
    if (sent < 0) {
        return errno == EAGAIN ? -EAGAIN : fail(ch, -errno, NULL);
    }
    return sent;
}

/* What TLS has to send, as far as the kernel takes it. 0 or -errno. */
static int send_wire(struct channel *ch)
{
    struct buf *out = &ch->tls->out;
    while (buf_readable(out) > 0) {
        ssize_t sent = socket_send(ch, buf_head(out), buf_readable(out));
        if (sent < 0) {
            return sent == -EAGAIN ? 0 : (int)sent;
        }
        buf_consume(out, (size_t)sent);
    }
    buf_fini(out); /* an idle connection has no buffer */
    return 0;
}

/* ---- receiving ------------------------------------------------------------------------------- */

/* How does the other side speak? 1: known by now; 0: it has ended without a word; -EAGAIN: it has said
 * nothing yet; another -errno. */
static ssize_t detect(struct channel *ch)
{
    uint8_t first;
    ssize_t got = socket_recv(ch, &first, 1, MSG_PEEK);
    if (got <= 0) {
        return got;
    }
    if (tls_is_first_byte(first)) {
        ch->tls = tls_new(ch->options->source->context, TLS_ACCEPT, NULL);
        ch->state = CHANNEL_SHAKING;
    } else if (ch->options->mode == CHANNEL_TLS) {
        return fail(ch, -EPROTO, "TLS: what came is not TLS");
    } else {
        become_open(ch);
    }
    return 1;
}

static ssize_t receive_wire(struct channel *ch, uint8_t *bytes, size_t size)
{
    uint8_t wire[WIRE_READ_BYTES];
    ssize_t got = socket_recv(ch, wire, sizeof(wire), 0);
    if (got <= 0) {
        return got;
    }
    ssize_t plain = tls_receive(ch->tls, wire, (size_t)got, bytes, size);
    int err = send_wire(ch);
    if (plain < 0) {
        return fail(ch, -EPROTO, ch->tls->error);
    }
    if (ch->tls->is_ended) {
        shutdown(ch->io.fd, SHUT_RD); /* so that the end shows as that of a plain one does */
    }
    return err < 0 ? err : plain > 0 ? plain : -EAGAIN;
}

static void on_checked(void *arg)
{
    struct channel *ch = arg;
    ch->fn(ch->arg, EPOLLIN); /* who calls channel_recv, as for all that changes the state */
}

/* After a handshake, which may have brought got bytes more. Returns what receive_handshake returns. */
static ssize_t begin_check(struct channel *ch, const uint8_t *bytes, ssize_t got)
{
    struct revocation *revocation = ch->options->source->revocation;
    STACK_OF(X509) *chain = revocation ? tls_peer_chain(ch->tls) : NULL;
    if (sk_X509_num(chain) < 2) { /* nobody to ask about what the trust store itself has */
        become_open(ch);
        return got;
    }
    ch->state = CHANNEL_CHECKING;
    ch->check = revocation_ask(revocation, chain, on_checked, ch);
    if (got > 0) {
        buf_append(&ch->check->early, bytes, (size_t)got);
    }
    return -EAGAIN;
}

static ssize_t receive_checked(struct channel *ch, uint8_t *bytes)
{
    struct revocation_check *check = ch->check;
    if (!check->is_answered) {
        return -EAGAIN;
    }
    if (check->refusal[0]) {
        return fail(ch, -EPROTO, check->refusal);
    }
    size_t early = buf_readable(&check->early);
    zk_assert(early <= CHANNEL_RECV_BYTES_MIN); /* it was one receive */
    if (early > 0) {
        memcpy(bytes, buf_head(&check->early), early);
    }
    revocation_check_free(check);
    ch->check = NULL;
    become_open(ch);
    return early > 0 ? (ssize_t)early : -EAGAIN;
}

/* Handshakes take turns. */
static ssize_t receive_handshake(struct channel *ch, uint8_t *bytes, size_t size)
{
    struct tls_source *source = ch->options->source;
    if (!tls_source_may_shake_hands(source)) {
        return -EAGAIN;
    }
    int64_t begin_us = clock_now_us();
    ssize_t got = receive_wire(ch, bytes, size);
    tls_source_spend(source, clock_now_us() - begin_us);
    return ch->state == CHANNEL_SHAKING && ch->tls->is_open ? begin_check(ch, bytes, got) : got;
}

static ssize_t receive(struct channel *ch, uint8_t *bytes, size_t size)
{
    if (ch->state == CHANNEL_FAILED) {
        return -EPROTO;
    }
    if (ch->state == CHANNEL_DETECTING) {
        ssize_t known = detect(ch);
        if (known <= 0) {
            return known;
        }
    }
    if (ch->state == CHANNEL_SHAKING) {
        return receive_handshake(ch, bytes, size);
    }
    if (ch->state == CHANNEL_CHECKING) {
        return receive_checked(ch, bytes);
    }
    return ch->tls ? receive_wire(ch, bytes, size) : socket_recv(ch, bytes, size, 0);
}

ssize_t channel_recv(struct channel *ch, uint8_t *bytes, size_t size)
{
    zk_assert(size >= CHANNEL_RECV_BYTES_MIN);
    ssize_t got = receive(ch, bytes, size);
    update_events(ch);
    return got;
}

/* ---- sending --------------------------------------------------------------------------------- */

static ssize_t send_encrypted(struct channel *ch, const uint8_t *bytes, size_t len)
{
    int err = send_wire(ch);
    if (err < 0 || channel_backlog(ch) > 0) {
        return err < 0 ? err : -EAGAIN;
    }
    size_t some = len < CHANNEL_WIRE_BYTES ? len : CHANNEL_WIRE_BYTES;
    if (!tls_send(ch->tls, bytes, some)) {
        return fail(ch, -EPROTO, ch->tls->error);
    }
    err = send_wire(ch);
    return err < 0 ? err : (ssize_t)some;
}

ssize_t channel_send(struct channel *ch, const uint8_t *bytes, size_t len)
{
    if (ch->state != CHANNEL_OPEN) {
        return ch->state == CHANNEL_FAILED ? -EPROTO : -EAGAIN;
    }
    if (!ch->tls) {
        return socket_send(ch, bytes, len);
    }
    ssize_t sent = send_encrypted(ch, bytes, len);
    update_events(ch);
    return sent;
}

int channel_shut(struct channel *ch)
{
    if (ch->tls) {
        tls_end(ch->tls);
        send_wire(ch);
    }
    return shutdown(ch->io.fd, SHUT_WR) < 0 ? -errno : 0;
}

void channel_want(struct channel *ch, uint32_t events)
{
    ch->wanted = events;
    update_events(ch);
}

/* ---- life ------------------------------------------------------------------------------------ */

static void on_event(void *arg, uint32_t events)
{
    struct channel *ch = arg;
    if (ch->tls && (events & EPOLLOUT)) {
        if (send_wire(ch) < 0) {
            events |= EPOLLERR;
        }
        update_events(ch);
    }
    /* Nothing is read before the answer, and the loop would tell of this until then. */
    if (ch->state == CHANNEL_CHECKING && (events & (EPOLLERR | EPOLLHUP))) {
        fail(ch, -ECONNRESET, NULL);
    }
    ch->fn(ch->arg, events);
}

static void on_timeout(void *arg)
{
    struct channel *ch = arg;
    fail(ch, -ETIMEDOUT,
         ch->state == CHANNEL_CHECKING ? "TLS: its authority does not answer in time"
                                       : "TLS: no handshake in time");
    ch->fn(ch->arg, EPOLLIN | EPOLLERR);
}

static int begin(struct channel *ch, struct loop *loop, int fd,
                 const struct channel_options *options, enum channel_state state,
                 void (*fn)(void *arg, uint32_t events), void *arg)
{
    *ch = (struct channel){
        .loop = loop,
        .io = { fd, EPOLLIN, on_event, ch },
        .options = options,
        .state = state,
        .wanted = EPOLLIN,
        .timer = { .fn = on_timeout, .arg = ch },
        .fn = fn,
        .arg = arg,
    };
    int err = loop_io_add(loop, &ch->io);
    if (err < 0) {
        close(fd);
        ch->io.fd = -1;
        return err;
    }
    if (state != CHANNEL_OPEN) {
        int timeout_ms = options->source->options->handshake_timeout_ms;
        loop_timer_set(loop, &ch->timer, clock_now_ms() + timeout_ms);
    }
    return 0;
}

int channel_accept(struct channel *ch, struct loop *loop, int fd,
                   const struct channel_options *options, void (*fn)(void *arg, uint32_t events),
                   void *arg)
{
    bool is_plain = options->mode == CHANNEL_PLAIN;
    return begin(ch, loop, fd, options, is_plain ? CHANNEL_OPEN : CHANNEL_DETECTING, fn, arg);
}

int channel_dialled(struct channel *ch, struct loop *loop, int fd,
                    const struct channel_options *options, const char *server_name,
                    void (*fn)(void *arg, uint32_t events), void *arg)
{
    bool is_plain = options->mode == CHANNEL_PLAIN;
    int err = begin(ch, loop, fd, options, is_plain ? CHANNEL_OPEN : CHANNEL_SHAKING, fn, arg);
    if (err == 0 && !is_plain) {
        ch->tls = tls_new(options->source->context, TLS_CONNECT, server_name);
        send_wire(ch); /* a failure shows when the loop looks at the socket */
        update_events(ch);
    }
    return err;
}

void channel_close(struct channel *ch)
{
    if (ch->io.fd < 0) {
        return;
    }
    if (ch->tls) {
        tls_end(ch->tls);
        send_wire(ch);
    }
    loop_timer_cancel(ch->loop, &ch->timer);
    loop_io_remove(ch->loop, &ch->io);
    close(ch->io.fd);
    ch->io.fd = -1;
    tls_free(ch->tls);
    ch->tls = NULL;
    if (ch->check) {
        revocation_check_free(ch->check);
        ch->check = NULL;
    }
    ch->error = NULL;
}

int channel_unacknowledged(const struct channel *ch)
{
    int bytes;
    return ioctl(ch->io.fd, SIOCOUTQ, &bytes) == 0 ? bytes : 0;
}
