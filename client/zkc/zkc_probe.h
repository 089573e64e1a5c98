/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_PROBE_H
#define CLIENT_ZKC_ZKC_PROBE_H

/*
 * Questions to one server on a connection of their own, beside the session. They take up to two seconds,
 * so only threads of zkc_discovery.h ask them. The plan is completed by the address's host. Private to zkc*.c.
 */
#include <stdbool.h>
#include <stdint.h>

struct address;
struct connection_plan;

/* Whether the server is part of a quorum: the four-letter word isro. */
bool zkc_probe_is_writable(const struct address *address, const struct connection_plan *plan);

/* How far the ensemble has got, by a session that is opened for that and closed again: the server answers
 * behind a sync with its leader, so a member that lags is no less far than the others. 0 or -errno. */
int zkc_probe_zxid(const struct address *address, const struct connection_plan *plan,
                   int64_t *zxid);

#endif
