/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_REPLY_SIZE_H
#define SERVER_CORE_REPLY_SIZE_H

/* Estimates the size of the reply to a read without building the reply. peer_backpressure.c uses
 * the estimate to decide whether the read must wait. The module does no I/O. */
#include "server/core/peer.h"

/* Returns the estimated size in bytes of the reply if the read request were answered now. To save
 * time, the function measures a list of children or ephemerals only up to replies.small_bytes, and
 * estimates the rest. ACLs are not checked. */
int64_t reply_size_estimate(const struct peer *p, const struct client *c, int32_t type,
                            struct slice body);

#endif
