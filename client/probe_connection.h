/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_PROBE_CONNECTION_H
#define CLIENT_PROBE_CONNECTION_H

/* A blocking connection to a server, with a timeout on every call, for four-letter words. Any thread that may block. */
#include <stdbool.h>
#include <stddef.h>

#include "client/connection.h"

struct probe_connection {
    int fd;                        /* -1: closed */
    struct connection *connection; /* owned */
};

/* address: numeric, as in struct address. wait_s: the timeout of each call. Returns a connected socket, or -errno. */
int probe_connection_dial(const char *address, int wait_s);
/* Dials, and adds TLS if the plan has it, but no login. 0 or -errno. */
int probe_connection_open(struct probe_connection *l, const char *address, int wait_s,
                          const struct connection_plan *plan);
void probe_connection_close(struct probe_connection *l);
/* All of it, or false. It may leave only when an answer is waited for. */
bool probe_connection_send(struct probe_connection *l, const void *data, size_t len);
bool probe_connection_recv(struct probe_connection *l, void *data, size_t len);

#endif
