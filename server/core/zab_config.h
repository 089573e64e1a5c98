/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_ZAB_CONFIG_H
#define SERVER_CORE_ZAB_CONFIG_H

/*
 * How the configuration of an ensemble changes while it works (ZAB-15). A change is a
 * txn: from the moment a server has it in its log, the new configuration is the last one seen, and until
 * it is known to be committed, quorums of the old and of the new one are needed. Then it is activated. What
 * is seen is on disk before the txn, and before NEWLEADER is acked. Thread: the core's. Pure.
 */
#include "server/core/zab.h"

/* Makes c the last configuration seen, and takes a reference on it. */
void zab_see_config(struct zab *z, struct quorum_config *c);
/* Sees the configuration that a txn proposes, if any, before the txn is logged. False if it cannot be read. */
bool zab_see_txn(struct zab *z, struct slice entry);
/* Returns the leader's last configuration, as NEWLEADER names it, or NULL if it names none; the caller gets the
 * reference. One without a version is in force for as long as its leader leads, who counts by it: its version is the
 * start of that epoch. */
struct quorum_config *zab_read_config(const struct zab *z, struct slice text);
/* Returns what a learner's new file says, or NULL if it cannot be read; the caller gets the reference. */
struct quorum_config *zab_read_wish(struct slice text);
/* Makes the leader's last configuration the last one seen, unless a later one is in force. */
void zab_see_leaders_config(struct zab *z, struct quorum_config *c);
/* Puts the last configuration seen in force, now that it is committed. */
void zab_activate_config(struct zab *z);
/* Puts c in force, which is later than the active configuration. One that is later still may have been seen. */
void zab_enforce_config(struct zab *z, struct quorum_config *c);
/* Whether the history says that the last configuration seen is committed. */
bool zab_config_is_committed(const struct zab *z);
/* Adopts a later configuration of which a LOOKING server hears that it is in force elsewhere. True if its members are
 * not those among whom the election went on. */
bool zab_adopt_config(struct zab *z, const struct notification *n);
/* Takes in, on a LOOKING server, that a voter follows one of Apache's, which is no member here but leads by a file of
 * its own (F7). The members in that file become the last ones seen. True if they were not before. */
bool zab_see_other_leader(struct zab *z, int64_t from, const struct notification *n);
/* Returns the configuration by which the sender of n counts, if it is one of Apache's, which take their own file for
 * the truth, and that is not the one in force; the caller gets the reference. NULL: it counts as we do. */
struct quorum_config *zab_read_other_file(const struct zab *z, const struct notification *n);

#endif
