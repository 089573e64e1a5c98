/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_LOST_CHANGES_H
#define CLIENT_ZKC_ZKC_LOST_CHANGES_H

/*
 * Detects that the ensemble's zxid has gone backwards: the ensemble was restored from a backup or
 * rebuilt, and has lost changes that this mount has seen. The mount then abandons its session as if
 * it had expired, and rereads everything in a new session.
 *
 * A server that merely lags proves nothing, so the module requires one of two kinds of evidence:
 *
 *   - The mount has reconnected, and a recent change that it has seen is missing
 *     (zkc_witnesses.h). Lag cannot explain this, because a server never accepts a client
 *     that is ahead of it.
 *   - The servers refuse the session, and a quorum commits a new transaction whose zxid is
 *     below the highest zxid that the mount has seen.
 *
 * A new session always trusts what it reads (see zxid_regression.h). The module is private to
 * client/zkc.
 */
#include <stdbool.h>
#include <stdint.h>

#include "client/zkc/zkc_witnesses.h"

struct Stat;
struct zkc;

struct zkc_lost_changes {
    int64_t zxid;                   /* the highest zxid seen in the Stat of a reply */
    struct zkc_witnesses witnesses; /* the recently changed znodes that this session has seen */
    /* The path of a recently changed znode that the mount was not permitted to read after a
     * reconnect, or NULL. The string is owned. */
    char *denied;
};

/* The state of the zxid probes that run while the servers refuse the session. */
struct zkc_refusal {
    int64_t asked_ms; /* time of the last zxid probe, or 0 if there was none */
    unsigned answers; /* the number of probe results since the last connection */
};

/* Records the Stat from a reply, so that a later check can detect that the ensemble has lost the
 * change. */
void zkc_lost_changes_note_locked(struct zkc *z, const char *path, const struct Stat *stat);
/* Checks after a reconnect that the ensemble still has the changes that the mount has seen. The
 * check reads the most recently changed znode. If that znode has changed again, the check reads the
 * next older one, and so on. The replies arrive on the I/O thread. */
void zkc_lost_changes_check(struct zkc *z);
/*
 * Finds out why the servers refuse the session. A server refuses a client whose zxid is ahead of
 * its own, and gives no reason. That server may only be lagging, and then another server accepts
 * the client. If no server has accepted it for a whole session timeout, a temporary session probes
 * the ensemble's zxid, with one of these results:
 *
 *   - No reply: there is no quorum, so nothing is known.
 *   - A zxid lower than the mount's: a quorum has just committed it, so changes were lost.
 *   - Any other zxid: if the session is still refused after two such probes, libzookeeper has
 *     seen a later zxid that it never passed on. A new handle, which has seen no zxid, then
 *     resumes the session.
 */
void zkc_lost_changes_on_refusal(struct zkc *z, int64_t now_ms);

#endif
