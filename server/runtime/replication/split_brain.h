/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_REPLICATION_SPLIT_BRAIN_H
#define SERVER_RUNTIME_REPLICATION_SPLIT_BRAIN_H

/*
 * Detects and logs split brain. Each of Apache's servers counts quorums by its own zoo.cfg, so a
 * network partition during a membership change can leave a leader on each side (ZAB-21). The module
 * runs on the event loop's thread.
 */
#include "server/core/second_leader.h"
#include "server/core/zab.h"
#include "server/net/election_port.h"
#include "server/net/quiet.h"

struct split_brain_watch {
    struct quiet other_file; /* rate limit of the warning about a different zoo.cfg */
    struct second_leader second;
};

/* Queries each voter that does not follow this leader, to find out which leader that voter follows.
 * The replies arrive as votes. Call it only on the leader. */
void split_brain_probe(struct split_brain_watch *w, const struct zab *z,
                       struct election_port *port);
/* Checks a vote for signs of split brain, and logs them. Call it before passing the vote to the ZAB
 * state machine. */
void split_brain_on_vote(struct split_brain_watch *w, const struct zab *z, int64_t sid,
                         const struct notification *n);

#endif
