/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_ATTENDANCE_H
#define SERVER_CORE_ATTENDANCE_H

/*
 * Tracks which members follow the leader, so that any server can show this to an operator. The
 * leader knows its learners, and sends the list with each PING to the learners that run zkserver
 * (quorum-protocol 4). No protocol decision depends on the list. The module does no I/O, and runs
 * on the thread that calls zab_step.
 */
#include <stdint.h>

#include "common/buf.h"

struct zab;

enum attendance {
    ATTENDANCE_UNKNOWN, /* there is no leader, or the leader does not report its learners */
    ATTENDANCE_AWAY,
    ATTENDANCE_SYNCING, /* the leader is still sending its history to the server */
    ATTENDANCE_SYNCED,
};

/* Appends the list of learners for the leader's PING: the id of each connected member, and whether
 * that member is synchronised. Observers that are not in the configuration are left out, because
 * there may be a thousand of them. */
void attendance_encode(const struct zab *z, struct buf *out);
/* Returns whether the server sid is away, synchronising with the leader, or synchronised. sid must
 * be neither this server nor its leader. */
enum attendance attendance_of(const struct zab *z, int64_t sid);

#endif
