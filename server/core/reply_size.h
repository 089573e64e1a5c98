/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_REPLY_SIZE_H
#define SERVER_CORE_REPLY_SIZE_H

/* Estimates the size of a read's reply without building it, for backpressure (peer_backpressure.c). Pure. */
#include "server/core/peer.h"

/* Returns the bytes of the reply if the read were answered now. A list that exceeds the size of a small reply is
 * extrapolated, so the cost is bounded. ACLs are not checked. */
int64_t reply_size_estimate(const struct peer *p, const struct client *c, int32_t type,
                            struct slice body);

#endif
