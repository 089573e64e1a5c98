/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_PROBE_CONNECTION_H
#define CLIENT_PROBE_CONNECTION_H

/* A blocking connection for sending four-letter words to a server. Every socket call has a timeout.
 * Use it only on a thread that may block. */
#include <stdbool.h>
#include <stddef.h>

#include "client/connection.h"

struct probe_connection {
    int fd;                        /* -1 when closed */
    struct connection *connection; /* owned */
};

/* Connects to a numeric address such as "10.0.0.1:2181". wait_s is the timeout for the connect and
 * for each later send or recv. Returns the connected socket, or -errno. */
int probe_connection_dial(const char *address, int wait_s);
/* Connects to the address, with TLS if the plan requires it, but without a login. Returns 0 or
 * -errno. */
int probe_connection_open(struct probe_connection *l, const char *address, int wait_s,
                          const struct connection_plan *plan);
void probe_connection_close(struct probe_connection *l);
/* These two functions transfer all len bytes, or return false. Sent data may stay buffered until
 * the caller waits for a reply. */
bool probe_connection_send(struct probe_connection *l, const void *data, size_t len);
bool probe_connection_recv(struct probe_connection *l, void *data, size_t len);

#endif
