/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_QUORUM_H
#define SERVER_CORE_QUORUM_H

/*
 * What each server has acknowledged, and what that commits. Acknowledgements are cumulative: a server
 * that acked a zxid has everything before it in its log. Standalone is a quorum of one. Pure.
 */
#include <stdbool.h>
#include <stdint.h>

#include "server/core/quorum_config.h"

struct quorum {
    struct {
        int64_t sid;
        int64_t zxid;
    } acked[4 * QUORUM_SERVERS_MAX]; /* whoever has acked something, whether it votes or not */
    int32_t count;
};

/* Begins with no acknowledgements. */
void quorum_init(struct quorum *q);
/* Takes in that the server has logged everything up to zxid. */
void quorum_ack(struct quorum *q, int64_t sid, int64_t zxid);
/* Returns the last zxid that the server has acked; 0: none. */
int64_t quorum_acked(const struct quorum *q, int64_t sid);
/* Returns the highest zxid that a quorum of the configuration has acked. */
int64_t quorum_committed(const struct quorum *q, const struct quorum_config *c);
/* Forgets what the server has acked, because its log is being replaced. */
void quorum_forget(struct quorum *q, int64_t sid);

#endif
