/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether the ensemble has a second leader. This leader repeatedly probes the voters that
 * do not follow it, to find out which server they follow.
 *
 * One or two replies that name another leader prove nothing. For example, a former leader may have
 * been suspended. When it resumes, it replies to all the queued probes just before it steps down.
 */
#ifndef SERVER_CORE_SECOND_LEADER_H
#define SERVER_CORE_SECOND_LEADER_H

#include <stdbool.h>

/* The number of consecutive probes whose replies must name another leader before that leader is
 * reported. */
enum { SECOND_LEADER_CERTAIN = 3 };

/* The evidence of a second leader. When this server becomes the leader, all fields except grace
 * must be zero. */
struct second_leader {
    /* The number of probes, in addition to SECOND_LEADER_CERTAIN, that must name another leader
     * before that leader is reported. They allow for an elected server that is still waiting for
     * its quorum. */
    int grace;
    /* The number of consecutive probes, before the latest probe, whose replies named another
     * leader. */
    int seen;
    bool is_seen; /* true if a reply to the latest probe named another leader */
};

/* Records that the leader is sending its next probe for a second leader. */
static inline void second_leader_ask(struct second_leader *l)
{
    l->seen = l->is_seen ? l->seen + 1 : 0;
    l->is_seen = false;
}

/* Records a reply that names another leader. Returns true if the existence of a second leader is
 * now certain, but at most once per probe. */
static inline bool second_leader_hear(struct second_leader *l)
{
    bool is_news = l->seen + 1 >= SECOND_LEADER_CERTAIN + l->grace && !l->is_seen;
    l->is_seen = true;
    return is_news;
}

#endif
