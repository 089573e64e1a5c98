/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_PROBE_CONNECTION_H
#define CLIENT_PROBE_CONNECTION_H

/*
 * A connection for questions beside the session, for a thread that may wait: each call ends in time. It is spoken to as the
 * plan says.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "client/connection.h"

struct probe_connection {
    int fd;                        /* -1: closed */
    struct connection *connection; /* owned */
};

/* address: in digits, as in struct address. wait_s: for each answer. 0 or -errno. */
int probe_connection_open(struct probe_connection *l, const char *address, int wait_s,
                          const struct connection_plan *plan);
void probe_connection_close(struct probe_connection *l);
/* All of it, or false. It may leave only when an answer is waited for. */
bool probe_connection_send(struct probe_connection *l, const void *data, size_t len);
bool probe_connection_recv(struct probe_connection *l, void *data, size_t len);
/* What has come, at most so much. Returns as recv does. */
ssize_t probe_connection_recv_some(struct probe_connection *l, void *data, size_t len, int flags);

#endif
