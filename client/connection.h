/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_CONNECTION_H
#define CLIENT_CONNECTION_H

/*
 * A buffered connection to a server, with optional TLS and SASL. Queued requests leave in one send, and one recv reads
 * all available replies:
 *
 *      caller -- connection_send --> out -- put --------------------------------> [ TLS ] --> socket
 *             <-- connection_recv --- in <-- take -- [ SASL: sasl_handshake.h ] -- [ TLS ] <--
 *
 * Only put and take (connection.c) use the socket. One thread at a time. On a blocking socket, receiving blocks.
 * EPROTO means that the TLS or SASL layer failed; connection_error has the cause.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct connection;
struct identity;
struct security;
struct tls_context;

/* Connection settings. */
struct connection_plan {
    const struct security *security; /* borrowed while there is a connection */
    struct tls_context *tls;         /* built from security; NULL: no TLS */
    const char *host;                /* the configured name, "zk1:2281" */
    bool may_wait;                   /* may block on the KDC if there is no ticket yet */
    bool asks_identity;              /* send whoAmI after a login; needs ZooKeeper 3.7 */
    bool skips_login;                /* for a four-letter word, whose reply is no frame */
};

struct connection *connection_new(int fd, const struct connection_plan *plan);
/* Flushes as much as the socket takes. The socket stays open. */
void connection_free(struct connection *c);

/* Like send and recv, except that a broken connection is reported by recv, never by send. */
ssize_t connection_send(struct connection *c, const void *data, size_t len);
ssize_t connection_recv(struct connection *c, void *data, size_t len, int flags);
/* Inserts a request between two of the caller's. False: a request is half written, or the buffer is full. */
bool connection_insert(struct connection *c, const void *frame, size_t len);
/* While hides is true, the watch flag of outgoing reads is cleared. */
void connection_hide_watches(struct connection *c, bool hides);
/* Sends the buffered requests. False: the socket is full; retry after POLLOUT. */
bool connection_flush(struct connection *c);
/* Whether buffered output waits for POLLOUT. */
bool connection_wants_room(const struct connection *c);
/* Whether there is buffered input, which poll cannot see. */
bool connection_has_input(const struct connection *c);
/* Whether the last recv emptied the socket and its data has been consumed. Resets the flag. */
bool connection_was_drained(struct connection *c);
/* The identity that the server reports, or the configured one if it was not asked. NULL: not logged in. */
const struct identity *connection_identity(const struct connection *c);
/* The server rejected the login. */
bool connection_is_refused(const struct connection *c);
/* The connection has failed because the server does not implement whoAmI. */
bool connection_lacks_who_am_i(const struct connection *c);
/* The error message for the user; "" if there is no error, or errno says it all. */
const char *connection_error(const struct connection *c);

#endif
