/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_ZAB_IDENTITY_H
#define SERVER_CORE_ZAB_IDENTITY_H

/* What elections and discovery do about unrelated histories (ZAB-23, identity.h). For zab.c and the roles. Pure. */
#include "server/core/identity.h"
#include "server/core/zab.h"

/* Appends this server's identity line to a message. */
void zab_print_identity(const struct zab *z, struct buf *out);

/* Checks the sender of a notification. False: the election must not see it. */
bool zab_admit_vote(struct zab *z, int64_t sid, const struct notification *n);
/* Checks the payload of LEADERINFO, and notes the leader's id. False: the role has ended. */
bool zab_admit_leader(struct zab *z, struct slice leaderinfo);

/* Discards a standalone server's history that has no users' znodes, before its first election. True if it does. */
bool zab_discard_standalone_history(struct zab *z);
/* Lets a server without a database begin an empty one, if a new ensemble cannot elect otherwise (I4). */
void zab_complete_first_quorum(struct zab *z);

#endif
