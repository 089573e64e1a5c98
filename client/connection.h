/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_CONNECTION_H
#define CLIENT_CONNECTION_H

/*
 * One connection with a server. The requests of a moment leave in one send, and one recv brings all answers that are
 * there:
 *
 *      who asks -- connection_send --> out -- put --------------------> [ TLS ] --> socket
 *              <-- connection_recv --- in <-- take -- [ login: sasl_handshake.h ] -- [ TLS ] <--
 *
 * put and take (connection.c) are the only functions that see the socket. Whoever has the connection may use it, one thread
 * at a time. The socket may block: then receiving does, until something comes. EPROTO: the server and we cannot
 * agree, and connection_error says why.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct connection;
struct identity;
struct security;
struct tls_context;

/* How to speak with the server. */
struct connection_plan {
    const struct security *security; /* borrowed while there is a connection */
    struct tls_context *tls;         /* of what is said there; NULL: no TLS */
    const char *host;                /* as the user writes it, "zk1:2281" */
    bool may_wait;                   /* for Kerberos, if there is no ticket yet */
    bool asks_identity;              /* send whoAmI after a login; needs ZooKeeper 3.7 */
};

struct connection *connection_new(int fd, const struct connection_plan *plan);
/* Sends what has been gathered, as far as there is room. The socket stays open. */
void connection_free(struct connection *c);

/* Both keep what the manual says of send and recv, except for one thing: a broken connection shows when it is read, never
 * when something is sent. */
ssize_t connection_send(struct connection *c, const void *data, size_t len);
ssize_t connection_recv(struct connection *c, void *data, size_t len, int flags);
/* Puts a request of our own between two of the sender's. False: it is in the middle of one, or there is no room. */
bool connection_insert(struct connection *c, const void *frame, size_t len);
/* Whether the reads that the sender sends from now on leave no watch at the server, though the sender believes so. */
void connection_hide_watches(struct connection *c, bool hides);
/* Sends what has been gathered. False: there is no room, and this, or the sender, is to try again after POLLOUT. */
bool connection_flush(struct connection *c);
/* Whether something gathered waits for room, be the sender satisfied or not. */
bool connection_wants_room(const struct connection *c);
/* Whether there is something to be received that poll cannot see. */
bool connection_has_input(const struct connection *c);
/* Whether all that came with the last recv has been taken, and the socket had no more. Asked once: false after that. */
bool connection_was_drained(struct connection *c);
/* The identity that the server reports, or the configured one if it was not asked. NULL: not logged in. */
const struct identity *connection_identity(const struct connection *c);
/* The server does not believe that we are who we say. */
bool connection_is_refused(const struct connection *c);
/* The connection has failed because the server does not implement whoAmI. */
bool connection_lacks_who_am_i(const struct connection *c);
/* What is wrong, for the user; "": nothing, or nothing that errno does not say. */
const char *connection_error(const struct connection *c);

#endif
