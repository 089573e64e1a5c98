/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_ATTENDANCE_H
#define SERVER_CORE_ATTENDANCE_H

/*
 * Who follows the leader, for people who look at any of its servers. The leader knows; those of its learners that are of
 * our kind hear it with each PING (quorum-protocol 4). Nothing is decided by it. Thread: the core's. Pure.
 */
#include <stdint.h>

#include "common/buf.h"

struct zab;

enum attendance {
    ATTENDANCE_UNKNOWN, /* there is no leader, or it does not say */
    ATTENDANCE_AWAY,
    ATTENDANCE_SYNCING, /* it is being sent the history */
    ATTENDANCE_SYNCED,
};

/* Appends what a leader's PING says: id, and whether it has the history, of each member that follows. A thousand observers that
 * are in no configuration do not count. */
void attendance_encode(const struct zab *z, struct buf *out);
/* Returns how a server follows that is neither this one nor its leader. */
enum attendance attendance_of(const struct zab *z, int64_t sid);

#endif
