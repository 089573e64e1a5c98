/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_LEARNER_PARTS_H
#define SERVER_CORE_LEARNER_PARTS_H

/*
 * What the learner's files ask of one another; for learner*.c only. They are parted as the leader's are.
 *
 *      learner.c            the link, time, which packet is whose
 *      learner_join.c       the way in: discovery, synchronisation, up to UPTODATE (ZAB-3, -6, -7)
 *      learner_config.c     a configuration that changes (ZAB-15)
 *      learner_broadcast.c  proposals and commits; pings, syncs; what local clients want (ZAB-8 to -10)
 */
#include "server/core/learner.h"
#include "server/core/zab.h"

/* ---- learner.c ---- */

/* Sends the packet to the leader, if there is a link. */
void learner_send_packet(struct zab *z, const struct quorum_packet *packet);
/* Sends one that carries no ids. */
void learner_send(struct zab *z, int32_t type, int64_t zxid, struct slice data);
/* Begins a connection to the leader's quorum port. */
void learner_dial(struct zab *z);

/* ---- learner_join.c ---- */

/* Accepts the leader's epoch and answers with ACKEPOCH, or gives up a leader whose epoch is too old. */
void learner_on_leaderinfo(struct zab *z, const struct quorum_packet *packet);
/* Takes in DIFF, TRUNC or SNAP, with which the leader's history begins. */
void learner_on_sync_packet(struct zab *z, const struct quorum_packet *packet);
/* Takes in the end of that history. It is acked once all of it is durable. */
void learner_on_newleader(struct zab *z, const struct quorum_packet *packet);
/* Begins to serve clients. */
void learner_on_uptodate(struct zab *z);

/* ---- learner_config.c ---- */

/* Activates the last one seen, if it is committed. leader: who leads on; -1: it was not said. True: this
 * server stays what it is; false: it has taken another role, or follows another server. */
bool learner_settle_config(struct zab *z, int64_t leader);
/* Does the same at UPTODATE, for the configuration that NEWLEADER has named. */
bool learner_settle_config_of_newleader(struct zab *z);

/* ---- learner_broadcast.c ---- */

/* Logs a proposal. False if it is out of place, which has ended the role. */
bool learner_take_proposal(struct zab *z, const struct quorum_packet *packet);
/* Commits everything up to zxid, and delivers it. */
void learner_take_commit(struct zab *z, int64_t zxid);
/* Takes in COMMITANDACTIVATE or INFORMANDACTIVATE: a commit that puts a new configuration in force. */
void learner_take_activation(struct zab *z, const struct quorum_packet *packet);
/* Answers a ping with the sessions that were active since the last one. */
void learner_on_ping(struct zab *z, const struct quorum_packet *packet);
/* Takes in whether a session is alive that the leader was asked about. */
void learner_on_revalidate(struct zab *z, const struct quorum_packet *packet);
/* Takes in SYNC, the leader's answer to the oldest sync that has none. */
void learner_on_sync_answer(struct zab *z);

#endif
