/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/tls_terminator.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/host_lookup.h"
#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "server/net/listener.h"
#include "server/net/peer_address.h"

struct tls_terminator {
    struct tls_terminator_options options;
    struct tls_options tls; /* a copy of the caller's TLS options; its strings are borrowed */
    struct loop loop;
    struct tls_source source;
    struct channel_options channel;
    struct listener listener;
    struct list relays;
    int relay_count;
    struct quiet failures;
    struct quiet refusals;
    pthread_t thread;
};

/* One relayed connection between a client and the local service behind the TLS terminator, which
 * the field names call the owner. Bytes stay in a buffer only while the receiver cannot accept
 * them. During that time, the relay does not read from the sender. */
struct relay {
    struct list link;
    struct tls_terminator *front;
    struct sockaddr_storage address;
    struct channel client;
    struct loop_io owner; /* the terminator's end of the socket pair */
    /* The other end of the socket pair, for the code that serves the decrypted connection. It is -1
     * once the callback `take` has received it. */
    int owners_end;
    struct buf to_owner;
    struct buf to_client;
    /* True if the client has stopped sending, or if the reader at the other end of the socket pair
     * has stopped reading. */
    bool client_is_done;
    bool owner_is_done;
};

/* ---- relaying -------------------------------------------------------------------------------- */

/* Closes the terminator's end of the socket pair. After that, no more data is exchanged with the
 * service behind the terminator. */
static void close_owner(struct relay *r)
{
    if (!r->owner_is_done) {
        loop_io_remove(&r->front->loop, &r->owner);
        close(r->owner.fd);
        r->owner_is_done = true;
    }
}

static void relay_free(struct relay *r)
{
    channel_close(&r->client);
    close_owner(r);
    if (r->owners_end >= 0) {
        close(r->owners_end);
    }
    buf_fini(&r->to_owner);
    buf_fini(&r->to_client);
    list_remove(&r->link);
    r->front->relay_count--;
    free(r);
}

/* Logs why TLS has failed on a connection. The message is rate-limited, because a client that
 * cannot complete the handshake tends to retry repeatedly. */
static void tell_failure(const struct relay *r)
{
    struct tls_terminator *f = r->front;
    struct peer_address from;
    const char *error = channel_error(&r->client);
    if (error && quiet_may_tell(&f->failures, f->loop.now_ms)) {
        peer_address_of(&r->address, &from);
        log_warn("net", "%s: closing the connection from %s: %s", f->options.name, from.host,
                 error);
    }
}

/* Reads from the client into r->to_owner, if that buffer is empty. Returns false if the connection
 * has failed. */
static bool receive_request(struct relay *r)
{
    if (r->client_is_done || buf_readable(&r->to_owner) > 0) {
        return true;
    }
    uint8_t *room = buf_reserve(&r->to_owner, CHANNEL_RECV_BYTES_MIN);
    ssize_t got = channel_recv(&r->client, room, CHANNEL_RECV_BYTES_MIN);
    if (got < 0 && got != -EAGAIN) {
        tell_failure(r);
        return false;
    }
    r->client_is_done = got == 0;
    r->to_owner.len += got > 0 ? (size_t)got : 0;
    return true;
}

/* Passes the other end of the socket pair to the callback `take`. This happens as soon as the
 * handshake is complete, so that the client's certificate, if any, is known. */
static void hand_over(struct relay *r)
{
    const struct tls_terminator_options *o = &r->front->options;
    if (r->owners_end >= 0 && channel_is_open(&r->client)) {
        int fd = r->owners_end;
        r->owners_end = -1;
        o->take(o->arg, fd, &r->address, channel_certificate(&r->client));
    }
}

/* Forwards the client's bytes to the service behind the TLS terminator. A failed send does not end
 * the connection, because the service may have written a response before it closed its socket. */
static void pass_request(struct relay *r)
{
    while (buf_readable(&r->to_owner) > 0 && !r->owner_is_done) {
        ssize_t sent =
            send(r->owner.fd, buf_head(&r->to_owner), buf_readable(&r->to_owner), MSG_NOSIGNAL);
        if (sent < 0 && errno == EAGAIN) {
            return;
        }
        if (sent < 0) {
            r->client_is_done = true;
            break;
        }
        buf_consume(&r->to_owner, (size_t)sent);
    }
    buf_fini(&r->to_owner); /* an idle connection has no buffer */
    if (r->client_is_done && !r->owner_is_done) {
        shutdown(r->owner.fd, SHUT_WR);
    }
}

/* Reads the response of the service behind the TLS terminator into r->to_client. If the service has
 * hung up, reads everything that is left, because the event loop would otherwise keep reporting the
 * hangup. */
static void receive_answer(struct relay *r, bool is_hung_up)
{
    while (!r->owner_is_done && (is_hung_up || buf_readable(&r->to_client) == 0)) {
        ssize_t got = recv(r->owner.fd, buf_reserve(&r->to_client, CHANNEL_WIRE_BYTES),
                           CHANNEL_WIRE_BYTES, 0);
        if (got < 0 && errno == EAGAIN) {
            return;
        }
        if (got <= 0) {
            close_owner(r);
            return;
        }
        r->to_client.len += (size_t)got;
    }
}

/* Sends the buffered response to the client. Returns false if the connection should be closed. That
 * is the case if sending failed, or if the response has ended and has been sent completely. */
static bool pass_answer(struct relay *r)
{
    while (buf_readable(&r->to_client) > 0) {
        ssize_t sent =
            channel_send(&r->client, buf_head(&r->to_client), buf_readable(&r->to_client));
        if (sent < 0) {
            return sent == -EAGAIN;
        }
        buf_consume(&r->to_client, (size_t)sent);
    }
    buf_fini(&r->to_client);
    return !r->owner_is_done || channel_backlog(&r->client) > 0;
}

static uint32_t wanted(bool is_done, const struct buf *received, const struct buf *to_send)
{
    return (is_done || buf_readable(received) > 0 ? 0 : (uint32_t)EPOLLIN) |
           (buf_readable(to_send) > 0 ? (uint32_t)EPOLLOUT : 0);
}

static void relay_step(struct relay *r, bool is_hung_up)
{
    if (!receive_request(r)) {
        relay_free(r);
        return;
    }
    hand_over(r);
    if (r->owners_end >= 0 && r->client_is_done) {
        relay_free(r);
        return;
    }
    pass_request(r);
    receive_answer(r, is_hung_up);
    if (!pass_answer(r)) {
        relay_free(r);
        return;
    }
    channel_want(&r->client, wanted(r->client_is_done, &r->to_owner, &r->to_client));
    if (!r->owner_is_done) {
        loop_io_change(&r->front->loop, &r->owner, wanted(false, &r->to_client, &r->to_owner));
    }
}

static void on_client(void *arg, uint32_t events)
{
    struct relay *r = arg;
    /* Once the relay has stopped reading from the client, EPOLLERR and EPOLLHUP are the only signs
     * that the client is gone. */
    if (r->client_is_done && (events & (EPOLLERR | EPOLLHUP))) {
        relay_free(r);
        return;
    }
    relay_step(r, false);
}

static void on_owner(void *arg, uint32_t events)
{
    relay_step(arg, (events & (EPOLLERR | EPOLLHUP)) != 0);
}

/* ---- accepting ------------------------------------------------------------------------------- */

/* Ends the oldest connection whose handshake is unfinished, or that the owner has closed. */
static void make_room(struct tls_terminator *f)
{
    list_for_each (it, &f->relays) {
        struct relay *r = list_entry(it, struct relay, link);
        if (r->owners_end >= 0 || r->owner_is_done) {
            relay_free(r);
            return;
        }
    }
}

static void on_accept(void *arg, int fd, const struct sockaddr_storage *address)
{
    struct tls_terminator *f = arg;
    int pair[2];
    if (f->relay_count >= f->options.connections_max) {
        make_room(f);
    }
    if (f->relay_count >= f->options.connections_max ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) < 0) {
        if (quiet_may_tell(&f->refusals, f->loop.now_ms)) {
            const char *cause = f->relay_count >= f->options.connections_max
                                    ? "too many connections"
                                    : strerror(errno);
            struct peer_address from;
            peer_address_of(address, &from);
            log_warn("net", "%s: refusing the connection from %s: %s; open connections: %d",
                     f->options.name, from.host, cause, f->relay_count);
        }
        close(fd);
        return;
    }
    struct relay *r = xcalloc(1, sizeof(*r));
    r->front = f;
    r->address = *address;
    r->owner = (struct loop_io){ pair[0], EPOLLIN, on_owner, r };
    r->owners_end = pair[1];
    if (channel_accept(&r->client, &f->loop, fd, &f->channel, on_client, r) < 0) {
        goto err_pair;
    }
    if (loop_io_add(&f->loop, &r->owner) < 0) {
        goto err_channel;
    }
    list_push_back(&f->relays, &r->link);
    f->relay_count++;
    return;

err_channel:
    channel_close(&r->client);
err_pair:
    close(pair[0]);
    close(pair[1]);
    free(r);
}

/* ---- life cycle ------------------------------------------------------------------------------ */

static void *run(void *arg)
{
    struct tls_terminator *f = arg;
    int err = loop_run(&f->loop);
    if (err < 0) {
        log_error("net", "%s: the TLS event loop failed, and the port is no longer served: %s",
                  f->options.name, strerror(-err));
    }
    return NULL;
}

/* Starts the terminator's thread with all signals blocked, because the main thread handles signals.
 * Returns 0 or -errno. */
static int start_thread(struct tls_terminator *f)
{
    sigset_t all;
    sigset_t old;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    int rc = pthread_create(&f->thread, NULL, run, f);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    if (rc == 0) {
        /* The name is only for diagnostics, so errors are ignored. */
        pthread_setname_np(f->thread, "zk-tls");
    }
    return -rc;
}

static int start_listening(struct tls_terminator *f)
{
    struct addrinfo *found = NULL;
    int rc = host_look_up(f->options.host, f->options.port, AI_PASSIVE, &found);
    if (rc != 0) {
        return rc == EAI_SYSTEM ? -errno : -EADDRNOTAVAIL;
    }
    int err = listener_open_at(&f->listener, &f->loop, found->ai_addr, found->ai_addrlen, 0,
                               on_accept, f);
    freeaddrinfo(found);
    return err;
}

int tls_terminator_open(const struct tls_terminator_options *options, struct tls_terminator **out)
{
    struct tls_terminator *f = xcalloc(1, sizeof(*f));
    f->options = *options;
    f->tls = *options->tls;
    f->channel = (struct channel_options){ options->mode, &f->source };
    list_init(&f->relays);
    int err = loop_init(&f->loop);
    if (err < 0) {
        goto err_free;
    }
    if (tls_source_open(&f->source, &f->loop, options->name, &f->tls, options->reloads) < 0) {
        err = -EKEYREJECTED;
        goto err_loop;
    }
    err = start_listening(f);
    if (err < 0) {
        goto err_source;
    }
    err = start_thread(f);
    if (err < 0) {
        goto err_listener;
    }
    *out = f;
    return 0;

err_listener:
    listener_close(&f->listener);
err_source:
    tls_source_close(&f->source);
err_loop:
    loop_fini(&f->loop);
err_free:
    free(f);
    return err;
}

int64_t tls_terminator_not_after_s(const struct tls_terminator *f)
{
    return atomic_load(&f->source.not_after_s);
}

void tls_terminator_close(struct tls_terminator *f)
{
    if (!f) {
        return;
    }
    loop_stop(&f->loop);
    pthread_join(f->thread, NULL);
    listener_close(&f->listener);
    while (!list_is_empty(&f->relays)) {
        relay_free(list_entry(f->relays.next, struct relay, link));
    }
    tls_source_close(&f->source);
    loop_fini(&f->loop);
    free(f);
}
