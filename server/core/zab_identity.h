/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_ZAB_IDENTITY_H
#define SERVER_CORE_ZAB_IDENTITY_H

/* Keeps servers with unrelated databases apart during elections and when a learner joins a leader
 * (ZAB-23, identity.h). zab.c and the leader and learner code use this module, which does no
 * I/O. */
#include "server/core/identity.h"
#include "server/core/zab.h"

/* Appends the line "#database=...", which identifies this server's database, to a message. Appends
 * nothing if the line could not affect the result of identity_compare. */
void zab_print_identity(const struct zab *z, struct buf *out);
/* Appends the line "#lineage=...", which describes the origin of this server's database, to a
 * LEADERINFO packet. Appends nothing if lineage_of cannot determine that information. */
void zab_print_lineage(const struct zab *z, struct buf *out);
/* Returns true if this server has logged txns but has no database id, so that its history may have
 * begun on an emptied disk (I6). Sets *origin_id to the id of the txn that created the root's first
 * children, or to 0 if no such txn is known. Returns false during a leadership transfer, and also
 * if the history has had user data but *origin_id is 0. */
bool zab_may_be_unrelated(const struct zab *z, int64_t *origin_id);

/* Returns true if this server's history has never had a user znode, as is the case after the server
 * has lost its disk. */
bool zab_is_unused(const struct zab *z);

/* Returns true if the sender of the notification may have the same database as this server. */
bool zab_is_sender_related(const struct zab *z, const struct notification *n);
/* Returns true if the sender of the notification has none of this server's committed data, and
 * therefore must not become this server's leader. */
bool zab_is_sender_behind(const struct zab *z, const struct notification *n);
/* Compares the database of a notification's sender with this server's database. Returns false if
 * the caller must not pass the notification to the election. */
bool zab_admit_vote(struct zab *z, int64_t sid, const struct notification *n);
/* Compares the database that LEADERINFO announces with this server's database, and stores the
 * leader's database id. Returns false if this server has rejected the leader and given up its role
 * as a learner. */
bool zab_admit_leader(struct zab *z, struct slice leaderinfo);

/* Returns true if the zxids of the accepted leader can be compared with the zxids in this server's
 * log. They can if this server has no database id. Otherwise identity_is_full must give the same
 * result for the database ids of both servers. If the leader has announced no id,
 * identity_of_origin derives one from the leader's origin. */
bool zab_is_leader_akin(const struct zab *z);

/* Discards this server's history if the server produced it while running standalone, the history
 * has no user znodes, and the ensemble now has several members. Call this function before the first
 * election. Returns true if the history is being discarded. */
bool zab_discard_standalone_history(struct zab *z);
/* Lets a server without a database create an empty database, if a new ensemble could not otherwise
 * elect a leader (I4). */
void zab_complete_first_quorum(struct zab *z);

#endif
