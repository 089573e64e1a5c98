/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_TLS_TERMINATOR_H
#define SERVER_NET_TLS_TERMINATOR_H

/*
 * A TLS terminator for a service that has no TLS of its own. It relays each accepted connection to
 * one end of a socket pair, and the owner serves the other end as if it were the client's socket.
 *
 *      client <--TLS or plain--> [ struct tls_terminator ] <--plain--> owner
 *
 * It runs its own thread and event loop, so encryption does not delay the other ports.
 */
#include <sys/socket.h>

#include "server/net/channel.h"

struct tls_terminator;

struct tls_terminator_options {
    const char *name;       /* the port's name in log messages; a static string */
    const char *host;       /* the address to listen on */
    int port;               /* 0 selects any free port */
    enum channel_mode mode; /* whether to accept only TLS, or both TLS and plain connections */
    const struct tls_options *tls;
    bool reloads;        /* reload the key and trust stores when their files change */
    /* A connection beyond this number replaces the oldest one that the owner is not serving. If
     * there is none, it is closed at once. */
    int connections_max;
    /* Called on the terminator's thread after each handshake. The callee owns fd. certificate is
     * the client's certificate, which is borrowed, or NULL if the client presented none. */
    void (*take)(void *arg, int fd, const struct sockaddr_storage *client, const X509 *certificate);
    void *arg;
};

/* Starts listening and serving connections. The options are copied, but everything that they point
 * to is borrowed. Returns 0 on success. If TLS cannot be set up, logs an error and returns
 * -EKEYREJECTED. Returns another -errno if the port cannot be served. */
int tls_terminator_open(const struct tls_terminator_options *options, struct tls_terminator **out);
/* Returns the time at which the server's certificate expires, in seconds since 1970. Any thread may
 * call this. */
int64_t tls_terminator_not_after_s(const struct tls_terminator *f);
/* Closes the port and all its connections. The `take` callback is not called after this returns.
 * Accepts NULL. */
void tls_terminator_close(struct tls_terminator *f);

#endif
