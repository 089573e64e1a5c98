/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_REPLICATION_SPLIT_BRAIN_H
#define SERVER_RUNTIME_REPLICATION_SPLIT_BRAIN_H

/*
 * Detects and logs split brain. Apache's servers count quorums by their own zoo.cfg, so a partition during a membership change
 * can leave a leader on each side (ZAB-21). Loop thread.
 */
#include "server/core/second_leader.h"
#include "server/core/zab.h"
#include "server/net/election_port.h"
#include "server/net/quiet.h"

struct split_brain_watch {
    struct quiet other_file; /* rate limit of the warning about a different zoo.cfg */
    struct second_leader second;
};

/* On the leader: asks each voter that does not follow it for its leader. The replies are votes. */
void split_brain_probe(struct split_brain_watch *w, const struct zab *z,
                       struct election_port *port);
/* Checks a vote, before the core receives it. */
void split_brain_on_vote(struct split_brain_watch *w, const struct zab *z, int64_t sid,
                         const struct notification *n);

#endif
