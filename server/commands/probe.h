/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_PROBE_H
#define SERVER_COMMANDS_PROBE_H

/* Asks a running server, ours or Apache's, over the network. Blocks for a few seconds at most. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/config/config.h"

/* A connected socket, whose sends and receives fail after a few seconds, or -errno; -ENXIO: there is no
 * host of that name. The caller closes it. */
int probe_dial(const char *host, int port);

/* Where a server takes clients, from its configuration, which must live on. */
struct probe_target {
    const char *host;
    int port;
    const struct tls_options *tls; /* NULL: plain */
};

/* Its plain port, or else the one for TLS, to which we show the server's own certificate. False: it has none. */
bool probe_find(const struct config *cfg, struct probe_target *out);

/* Its mode as `srvr` says it ("standalone", "leader" ...) into mode. 0 or -errno: -ENOMSG if it
 * answers something else. */
int probe_mode(const struct probe_target *target, char *mode, size_t size);
/* The zxid of its last txn, likewise. */
int probe_zxid(const struct probe_target *target, int64_t *zxid);

#endif
