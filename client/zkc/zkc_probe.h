/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_PROBE_H
#define CLIENT_ZKC_ZKC_PROBE_H

/*
 * Queries one server on a separate connection. A probe can block for two seconds, so only the threads of
 * zkc_discovery.h call these. The host name in the settings is taken from the address. Private to zkc*.c.
 */
#include <stdbool.h>
#include <stdint.h>

struct address;
struct connection_plan;

/* Whether the server is part of a quorum: the four-letter word isro. */
bool zkc_probe_is_writable(const struct address *address, const struct connection_plan *plan);

/* Gets the ensemble's last zxid through a temporary session. It syncs with the leader first, so a lagging follower
 * reports the same as the others. 0 or -errno. */
int zkc_probe_zxid(const struct address *address, const struct connection_plan *plan,
                   int64_t *zxid);

#endif
