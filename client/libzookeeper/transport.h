/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_LIBZOOKEEPER_TRANSPORT_H
#define CLIENT_LIBZOOKEEPER_TRANSPORT_H

/*
 * What is between libzookeeper and its sockets: it sends each request in two pieces, asks the socket three times for each
 * answer, and speaks no TLS. Here each of its sockets gets a struct connection, from the first byte until the library
 * closes it. Who may use the library's handle may use its connection.
 */
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "client/address.h"

struct identity;
struct security;
struct tls_context;

/* With whom the library may begin to speak from now on, and how. */
struct transport_plan {
    const struct security *security;
    struct tls_context *tls; /* of what is said there; NULL: no TLS */
    const struct address *addresses;
    size_t count;
    bool may_wait; /* who reads may wait for Kerberos */
    /* Send whoAmI after each login, for transport_get_identity. ZooKeeper before 3.7 closes the
     * connection then, and the process stops asking. */
    bool asks_identity;
    /* A server does not believe that we are who we say; from who reads. NULL: none */
    void (*on_refused)(void *arg);
    /* Hears all that the library receives, from who reads and before it does; NULL and 0: that connection is over. NULL: none */
    void (*on_received)(void *arg, const void *data, size_t len);
    void *arg; /* of these two */
};

/* The process has one plan. What it points to is borrowed until the next one. NULL: plain connections with everybody. */
void transport_set_plan(const struct transport_plan *plan);
/* What was wrong with the last connection that has failed since then, for the user; "": nothing that errno does not say. */
enum { TRANSPORT_ERROR_BYTES = 256 };
void transport_get_error(char out[TRANSPORT_ERROR_BYTES]);

/* Who the servers take us for: what the last one with a login has said, or what can be told before. */
void transport_get_identity(const struct security *s, struct identity *out);

/* Sends what has been gathered. False: the socket is full, and this, or the library, is to try again after POLLOUT. */
bool transport_flush(int fd);
/* Does the same if all that has come has been read: no answer is left then that could add a request. */
void transport_flush_if_read(int fd);

/* Puts a request of our own, which the library does not know of, between two of its. False: it cannot be done now. The
 * library throws an answer with the xid TRANSPORT_OWN_XID away. */
enum { TRANSPORT_OWN_XID = -8 };
bool transport_insert(int fd, const void *frame, size_t len);
/* Whether the reads that the library sends from now on leave no watch at the server, though the library believes so. */
void transport_hide_watches(int fd, bool hides);

/* The library calls these for send, recv, poll and close: the Makefile gives them the names in our copy of the library.
 * They keep what the manual says of those, except for one thing: a broken connection shows when the library reads, never
 * when it sends. It gives all its requests back then, and would keep them otherwise. */
ssize_t transport_send(int fd, const void *data, size_t len, int flags);
ssize_t transport_recv(int fd, void *data, size_t len, int flags);
/* One connection at most is among them. */
int transport_poll(struct pollfd *fds, nfds_t count, int timeout_ms);
int transport_close(int fd);

#endif
