/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_CONNECTION_H
#define CLIENT_CONNECTION_H

/*
 * A buffered connection to a ZooKeeper server, with optional TLS and SASL. One send call writes all
 * queued requests, and one recv call reads all available replies:
 *
 *    caller -- connection_send --> out -- put -----------------------------> [ TLS ] --> socket
 *           <-- connection_recv --- in <-- take -- [ SASL: sasl_handshake.h ] -- [ TLS ] <--
 *
 * All socket I/O goes through the functions put and take in connection.c. Only one thread at a time
 * may use a connection. If the socket is blocking, receiving blocks too. The error EPROTO means
 * that the TLS or SASL layer failed, and connection_error then returns the cause.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct connection;
struct identity;
struct security;
struct tls_context;

/* The settings for a new connection. */
struct connection_plan {
    const struct security *security; /* borrowed for the lifetime of the connection */
    struct tls_context *tls;         /* built from the security settings; NULL without TLS */
    const char *host;                /* the server's configured name, such as "zk1:2281" */
    bool may_wait;      /* the login may block on the KDC if there is no Kerberos ticket yet */
    bool asks_identity; /* send whoAmI after the login; needs ZooKeeper 3.7 */
    /* Skip the SASL login. This is for four-letter words, whose replies are not framed. */
    bool skips_login;
};

struct connection *connection_new(int fd, const struct connection_plan *plan);
/* Sends as much buffered output as the socket accepts, and frees the connection. The socket stays
 * open. */
void connection_free(struct connection *c);

/* These two functions work like send(2) and recv(2), except that only connection_recv reports a
 * broken connection. */
ssize_t connection_send(struct connection *c, const void *data, size_t len);
ssize_t connection_recv(struct connection *c, void *data, size_t len, int flags);
/* Queues an extra request between two of the caller's requests. Returns false if one of the
 * caller's requests is only partly written, or if the buffer is full. */
bool connection_insert(struct connection *c, const void *frame, size_t len);
/* While hides is true, the connection clears the watch flag in outgoing read requests. The flag is
 * left unchanged if the output buffer is full. */
void connection_hide_watches(struct connection *c, bool hides);
/* Sends the buffered requests. Returns false if the socket is full, in which case the caller
 * retries after POLLOUT. */
bool connection_flush(struct connection *c);
/* Returns true if buffered output is waiting for the socket to become writable (POLLOUT). */
bool connection_wants_room(const struct connection *c);
/* Returns true if the connection has buffered input, which poll(2) cannot see. */
bool connection_has_input(const struct connection *c);
/* Returns true if the last recv is known to have emptied the socket, and the caller has consumed
 * all received data. The function returns true only once for each such recv. */
bool connection_was_drained(struct connection *c);
/* Returns the client's identity as the server reported it, or as configured if whoAmI was not sent.
 * Returns NULL if the client has not logged in. */
const struct identity *connection_identity(const struct connection *c);
/* Returns true if the server rejected the login. */
bool connection_is_refused(const struct connection *c);
/* Returns true if the connection failed because the server does not implement whoAmI. */
bool connection_lacks_who_am_i(const struct connection *c);
/* Returns an error message for the user. The message is empty if there is no error, or if errno
 * describes the error fully. */
const char *connection_error(const struct connection *c);

#endif
