/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_ZAB_IDENTITY_H
#define SERVER_CORE_ZAB_IDENTITY_H

/* What elections and discovery do about unrelated histories (ZAB-23, identity.h). For zab.c and the roles. Pure. */
#include "server/core/identity.h"
#include "server/core/zab.h"

/* Appends this server's identity line to a message. */
void zab_print_identity(const struct zab *z, struct buf *out);
/* Appends its lineage line, for LEADERINFO. */
void zab_print_lineage(const struct zab *z, struct buf *out);
/* Whether this server has a history without an id that may have begun on an emptied disk (I6). *origin_id is the id
 * that it would get; 0 if it never had a znode. */
bool zab_may_be_unrelated(const struct zab *z, int64_t *origin_id);

/* Whether this server's history has never had a user's znode, as after the loss of its disk. */
bool zab_is_unused(const struct zab *z);

/* Whether the sender of a notification may have the same database. */
bool zab_is_sender_related(const struct zab *z, const struct notification *n);
/* Whether the sender has none of this server's committed data, and so must not lead it. */
bool zab_is_sender_behind(const struct zab *z, const struct notification *n);
/* Checks the sender of a notification. False: the election must not see it. */
bool zab_admit_vote(struct zab *z, int64_t sid, const struct notification *n);
/* Checks the payload of LEADERINFO, and notes the leader's id. False: the role has ended. */
bool zab_admit_leader(struct zab *z, struct slice leaderinfo);

/* Whether the admitted leader's zxids can be compared with those of the own log. Not if only one of them has a full id. */
bool zab_is_leader_akin(const struct zab *z);

/* Discards a standalone server's history that has no users' znodes, before its first election. True if it does. */
bool zab_discard_standalone_history(struct zab *z);
/* Lets a server without a database begin an empty one, if a new ensemble cannot elect otherwise (I4). */
void zab_complete_first_quorum(struct zab *z);

#endif
