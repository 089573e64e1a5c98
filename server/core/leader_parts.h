/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_LEADER_PARTS_H
#define SERVER_CORE_LEADER_PARTS_H

/*
 * What the leader's files ask of one another; for leader*.c only.
 *
 *      leader.c            the links, time, the role from its begin to its end
 *      leader_join.c       a learner's way in: discovery, synchronisation, activation (ZAB-3 to -7)
 *      leader_doubt.c      which quorums may begin an epoch, if members may have lost txns (D9)
 *      leader_config.c     a configuration that changes: two quorums, activation, who leads on (ZAB-15)
 *      leader_broadcast.c  proposals, acks, commits; pings, syncs; what learners ask (ZAB-8 to -10)
 */
#include "server/core/leader.h"
#include "server/core/zab.h"

/* ---- leader.c ---- */

/* Returns the learner of the link, or NULL. */
struct handler *leader_find_handler(const struct leader *l, int64_t link);
/* Closes the learner's link, and frees its handler. */
void leader_drop_handler(struct zab *z, struct handler *h);
/* Gives the learner silence_max_ms from one packet to the next, after which it is dropped. */
void leader_expect_packet(struct zab *z, struct handler *h, int64_t silence_max_ms);
/* Sends a packet that carries no ids. */
void leader_send(struct zab *z, int64_t link, int32_t type, int64_t zxid, struct slice data);
/* Says whether a learner is one of those that are counted. */
typedef bool handler_fn(const struct handler *h, const void *arg);
/* Whether sid is this server, or a follower of whom is_in says yes. */
bool leader_has_follower(const struct zab *z, int64_t sid, handler_fn *is_in, const void *arg);
/* Whether this server and the learners of whom is_in says yes make a quorum, as ensemble_has_quorum counts. */
bool leader_has_quorum(const struct zab *z, handler_fn *is_in, const void *arg);
/* Whether they make one of c. */
bool leader_has_quorum_of(const struct zab *z, const struct quorum_config *c, handler_fn *is_in,
                          const void *arg);

/* ---- leader_doubt.c ---- */

/* Returns the lowest voter with a weight that is not among those of whom is_in says yes, or -1. */
int64_t leader_find_absent(const struct zab *z, handler_fn *is_in);
/* Whether those of whom is_in says yes make a quorum that has every acknowledged txn. */
bool leader_has_safe_quorum(const struct zab *z, handler_fn *is_in);

/* ---- leader_join.c ---- */

/* Whether the learner has sent FOLLOWERINFO or OBSERVERINFO. A handler_fn. */
bool leader_has_said_epoch(const struct handler *h, const void *arg);
/* Takes in FOLLOWERINFO or OBSERVERINFO: who the learner is, and which epoch he has accepted. */
void leader_on_info(struct zab *z, struct handler *h, const struct quorum_packet *packet);
/* Takes in ACKEPOCH: the learner has accepted our epoch, and says how far his history goes. */
void leader_on_ackepoch(struct zab *z, struct handler *h, const struct quorum_packet *packet);
/* Takes in that the learner has our history. */
void leader_on_newleader_ack(struct zab *z, struct handler *h);
/* Counts that a learner with a vote has logged everything up to zxid. */
void leader_count_ack(struct zab *z, const struct handler *h, int64_t zxid);
/* Commits all that this server has, which a quorum has too, and begins to broadcast (E6). */
void leader_activate(struct zab *z);
/* Does that if the own log is durable and a quorum has the history. */
void leader_try_activate(struct zab *z);
/* Whether the learner has acked NEWLEADER. A handler_fn. */
bool leader_has_history(const struct handler *h, const void *arg);
/* Lets the next learner have its snapshot, if this link had the turn. */
void leader_free_snap_turn(struct zab *z, int64_t link);

/* Goes on to the next phases, as far as there are quorums for them. */
void leader_advance(struct zab *z);
/* Sends UPTODATE to those who had to wait until the configuration that they were sent is in force. */
void leader_send_held_uptodate(struct zab *z);

/* ---- leader_config.c ---- */

/* Whether the followers that are up to date make a quorum of c. For prep_ensemble.is_synced; arg is the zab. */
bool leader_is_synced_quorum(const void *arg, const struct quorum_config *c);
/* Whether every learner can read the lines of c. For prep_ensemble.is_readable; arg is the zab. */
bool leader_is_readable(const void *arg, const struct quorum_config *c);
/* Returns the last zxid that the acks so far commit, but none behind a change of the configuration. */
int64_t leader_committable(const struct zab *z);
/* Puts the configuration that p proposes in force, now that it has its quorums, and tells everybody. */
void leader_commit_config(struct zab *z, const struct proposal *p);
/* Puts the pending configuration in force, if there is one. */
void leader_activate_config(struct zab *z);
/* Gives way if this server has no vote in the configuration that has just come into force. */
void leader_retire_unless_voter(struct zab *z);
/* Chooses for which members the new epoch begins, if not for those of the last one. */
void leader_choose_members(struct zab *z);
/* Begins a new epoch if a quorum of new members wants to be some, or lets one of them do so (ZAB-21). */
void leader_heed_wishes(struct zab *z);
/* Ends the role of a leader that is retiring. */
void leader_leave(struct zab *z);

/* ---- leader_broadcast.c ---- */

/* Sends the learner a PROPOSAL. */
void leader_send_proposal(struct zab *z, const struct handler *h, const struct proposal *p);
/* Sends the learner a COMMIT; an observer gets INFORM. */
void leader_send_commit(struct zab *z, const struct handler *h, const struct proposal *p);
/* Sends the COMMITs that had to wait for the learner's UPTODATE. */
void leader_send_held_commits(struct zab *z, struct handler *h);
/* Begins a new round of pings to all learners that have been sent their history. */
void leader_ping(struct zab *z);
/* Whether a quorum, this server included, has answered this round of pings or a later one. */
bool leader_is_confirmed(const struct zab *z, int64_t round);
/* Takes in an ACK, of NEWLEADER or of proposals, and commits what that allows. */
void leader_on_ack(struct zab *z, struct handler *h, int64_t zxid);
/* Takes in the answer to a ping: it confirms this leader, and keeps the sessions alive that it names. */
void leader_on_ping_reply(struct zab *z, struct handler *h, const struct quorum_packet *packet);
/* Takes in a write or a sync that the learner has sent on. */
void leader_on_request(struct zab *z, struct handler *h, const struct quorum_packet *packet);
/* Tells the learner whether a session is alive, which is his from then on. */
void leader_on_revalidate(struct zab *z, struct handler *h, const struct quorum_packet *packet);

#endif
