/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_LIBZOOKEEPER_TRANSPORT_H
#define CLIENT_LIBZOOKEEPER_TRANSPORT_H

/*
 * Intercepts libzookeeper's socket calls to add TLS, SASL and buffering. Unbuffered, the library makes two system calls
 * per request and three per reply. Each of its sockets has a struct connection from the first byte until the library
 * closes it. A thread may use the connection whenever it may use the library's handle.
 */
#include <netdb.h>
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "client/address.h"

struct CreateRequest;
struct GetDataRequest;
struct SetWatches;
struct identity;
struct oarchive;
struct security;
struct tls_context;

/* Settings for the connections that the library opens from now on. */
struct transport_plan {
    const struct security *security;
    struct tls_context *tls; /* built from security; NULL: no TLS */
    const struct address *addresses;
    size_t count;
    bool may_wait; /* the reading thread may block on the KDC */
    /* Send whoAmI after each login, for transport_get_identity. ZooKeeper before 3.7 closes the
     * connection then, and the reading thread calls on_no_who_am_i. */
    bool asks_identity;
    void (*on_no_who_am_i)(void *arg);
    /* Called on the reading thread when a server rejects the login. May be NULL. */
    void (*on_refused)(void *arg);
    /* Called on the reading thread with all received data, before the library sees it; with NULL and 0 when the
     * connection closes. May be NULL. */
    void (*on_received)(void *arg, const void *data, size_t len);
    /* Called on the reading thread before the library sends its watches to a new connection. It may lower the counts, and
     * must then restore the other watches itself. May be NULL. */
    void (*on_set_watches)(void *arg, struct SetWatches *watches);
    void *arg; /* for the callbacks */
};

/* The settings are process-wide; what they point to is borrowed until the next call. NULL: plaintext, no login. */
void transport_set_plan(const struct transport_plan *plan);
/* Why the last connection since then failed, as a message for the user; "" if errno says it all. */
enum { TRANSPORT_ERROR_BYTES = 256 };
void transport_get_error(char out[TRANSPORT_ERROR_BYTES]);

/* The identity that a server reported after the last login or, before any, the one in the settings. */
void transport_get_identity(const struct security *s, struct identity *out);

/* Sends the buffered requests. False: the socket is full; retry after POLLOUT. */
bool transport_flush(int fd);
/* Flushes only if no buffered reply is left whose callback could add a request. */
void transport_flush_if_read(int fd);

/* Inserts a request between two of the library's. False: not possible now. The library discards replies with the
 * xid TRANSPORT_OWN_XID, which it uses for setWatches. */
enum { TRANSPORT_OWN_XID = -8 };
bool transport_insert(int fd, const void *frame, size_t len);
/* While hides is true, the watch flag of outgoing reads is cleared: only the library records the watch. */
void transport_hide_watches(int fd, bool hides);
/* Until it is called with NULL, this thread's creates and gets have this path of the server, which is borrowed. */
void transport_ignore_chroot(const char *path);

/* mk/libzookeeper.mk redirects the library's send, recv, poll and close to these. They behave like the system calls,
 * except that a broken connection is reported by recv, never by send: only then does the library fail its pending
 * requests. */
ssize_t transport_send(int fd, const void *data, size_t len, int flags);
ssize_t transport_recv(int fd, void *data, size_t len, int flags);
/* At most one of the descriptors may be a connection. */
int transport_poll(struct pollfd *fds, nfds_t count, int timeout_ms);
int transport_close(int fd);
/* Takes a numeric address, with brackets if it is of IPv6. */
int transport_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                          struct addrinfo **out);
/* The library calls this in place of serialize_SetWatches. */
int transport_serialize_watches(struct oarchive *out, const char *tag, struct SetWatches *watches);
/* The same for serialize_CreateRequest. */
int transport_serialize_create(struct oarchive *out, const char *tag, struct CreateRequest *create);
/* The same for serialize_GetDataRequest. */
int transport_serialize_get(struct oarchive *out, const char *tag, struct GetDataRequest *get);

#endif
