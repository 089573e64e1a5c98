/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_TLS_TERMINATOR_H
#define SERVER_NET_TLS_TERMINATOR_H

/*
 * A TLS terminator for a service that has no TLS of its own. It relays each accepted connection to one end of a socket
 * pair, and the owner serves the other end as if it were the client's socket.
 *
 *      client <--TLS or plain--> [ struct tls_terminator ] <--plain--> owner
 *
 * It runs its own thread and event loop, so encryption does not delay the other ports.
 */
#include <sys/socket.h>

#include "server/net/channel.h"

struct tls_terminator;

struct tls_terminator_options {
    const char *name;       /* of the port, for log lines; static */
    const char *host;       /* where to listen */
    int port;               /* 0: any */
    enum channel_mode mode; /* TLS or EITHER */
    const struct tls_options *tls;
    bool reloads;        /* its files are read again when they change */
    int connections_max; /* more are closed at once */
    /* Called on the terminator's thread after each handshake. The callee owns fd. certificate is the client's,
     * borrowed; NULL: none. */
    void (*take)(void *arg, int fd, const struct sockaddr_storage *client, const X509 *certificate);
    void *arg;
};

/* Listens and serves. The options are copied, and all that they point at is borrowed. 0; -EKEYREJECTED after an ERROR
 * line: there can be no TLS; another -errno: it cannot listen. */
int tls_terminator_open(const struct tls_terminator_options *options, struct tls_terminator **out);
/* The port that is bound. */
int tls_terminator_port(const struct tls_terminator *f);
/* When its certificate expires, in seconds since 1970. Any thread. */
int64_t tls_terminator_not_after_s(const struct tls_terminator *f);
/* Closes the port and all its connections; nothing is taken any more. NULL is fine. */
void tls_terminator_close(struct tls_terminator *f);

#endif
