/* SPDX-License-Identifier: Apache-2.0 */
#include "client/tls_layer.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "common/security/certificate_status.h"
#include "common/security/tls.h"
#include "common/xalloc.h"
#include "client/address.h"
#include "client/security.h"

/* BACKLOG_BYTES limits the encrypted output that may wait for the socket. WIRE_BYTES limits the
 * encrypted input that one recv reads. */
enum { BACKLOG_BYTES = 1 << 16, WIRE_BYTES = TLS_LAYER_BYTES_MIN - TLS_RECORD_BYTES };

struct tls_layer {
    int fd;
    struct tls *tls;                 /* owned */
    const struct security *security; /* borrowed */
    bool is_ended;                   /* the socket has reached end of file */
    bool is_believed; /* the handshake is complete, and the server's certificate was accepted */
    char refusal[CERTIFICATE_REFUSAL_BYTES]; /* why the revocation check failed, or "" */
};

struct tls_layer *tls_layer_new(int fd, struct tls_context *context, const char *host,
                                const struct security *security)
{
    char name[NI_MAXHOST];
    struct tls_layer *s = xcalloc(1, sizeof(*s));
    s->security = security;
    address_copy_host(host, name, sizeof(name));
    s->fd = fd;
    s->tls = tls_new(context, TLS_CONNECT, name);
    if (!security->any_name) {
        tls_demand_name(s->tls, name);
    }
    return s;
}

/* Sends as much encrypted output as the socket accepts. If the connection is broken, the socket is
 * shut down, so that the next read reports the failure. */
static void flush(struct tls_layer *s)
{
    struct buf *out = &s->tls->out;
    while (buf_readable(out) > 0) {
        ssize_t sent = send(s->fd, buf_head(out), buf_readable(out), MSG_NOSIGNAL);
        if (sent < 0 && (errno == EAGAIN || errno == EINTR)) {
            return;
        }
        if (sent < 0) {
            shutdown(s->fd, SHUT_RDWR);
            buf_consume(out, buf_readable(out));
            return;
        }
        buf_consume(out, (size_t)sent);
    }
}

void tls_layer_free(struct tls_layer *s)
{
    if (s) {
        tls_end(s->tls);
        flush(s);
        tls_free(s->tls);
        free(s);
    }
}

bool tls_layer_send(struct tls_layer *s, const void *data, size_t len)
{
    flush(s);
    bool has_room = buf_readable(&s->tls->out) < BACKLOG_BYTES;
    if (!s->is_believed || !has_room || (len > 0 && !tls_send(s->tls, data, len))) {
        return false;
    }
    flush(s);
    return true;
}

/* Checks the server's certificate chain for revocation, by CRL or OCSP. Returns true if every
 * checked certificate is good. */
static bool is_good(struct tls_layer *s)
{
    static const atomic_bool is_stopping = false;
    const struct tls_options *o = &s->security->files;
    STACK_OF(X509) *chain = tls_peer_chain(s->tls);
    struct revocation_cache authorities;
    revocation_cache_init(&authorities, &is_stopping);
    bool ok = true;
    for (int i = 0; ok && i + 1 < sk_X509_num(chain); i++) {
        ok = certificate_status_is_good(&authorities, o->asks_responders, sk_X509_value(chain, i),
                                        sk_X509_value(chain, i + 1), s->refusal);
    }
    revocation_cache_fini(&authorities);
    return ok;
}

/* Decides whether to trust the server, and checks for revocation if the settings require it. This
 * runs after the handshake, and before any application data is sent. */
static bool believe(struct tls_layer *s)
{
    const struct tls_options *o = &s->security->files;
    s->is_believed = !(o->checks_revocation || o->asks_responders) || is_good(s);
    return s->is_believed;
}

ssize_t tls_layer_recv(struct tls_layer *s, uint8_t *plain, size_t size, int flags,
                       bool *is_drained)
{
    uint8_t wire[WIRE_BYTES];
    ssize_t len = recv(s->fd, wire, sizeof(wire), flags);
    if (len <= 0) {
        s->is_ended = len == 0;
        return len;
    }
    *is_drained = (size_t)len < sizeof(wire);
    ssize_t got = tls_receive(s->tls, wire, (size_t)len, plain, size);
    flush(s); /* send any handshake messages that the input has produced */
    if (got >= 0 && s->tls->is_open && !s->is_believed && !believe(s)) {
        got = -1;
    }
    if (got < 0) {
        errno = EPROTO;
    }
    return got;
}

bool tls_layer_is_ended(const struct tls_layer *s)
{
    return s->is_ended || s->tls->is_ended;
}

bool tls_layer_wants_room(const struct tls_layer *s, bool more_waits)
{
    return buf_readable(&s->tls->out) > 0 || (more_waits && s->is_believed);
}

const char *tls_layer_error(const struct tls_layer *s)
{
    return s->refusal[0] ? s->refusal : s->tls->error;
}
