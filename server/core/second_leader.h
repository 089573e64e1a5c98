/* SPDX-License-Identifier: Apache-2.0 */
/* Does somebody lead beside this leader? It asks those that do not follow it whom they follow, again and again.
 * One answer proves nothing, nor do two: a leader that has stood still finds all questions when it goes on, and answers
 * them in the moment before it gives up. */
#ifndef SERVER_CORE_SECOND_LEADER_H
#define SERVER_CORE_SECOND_LEADER_H

#include <stdbool.h>

/* Questions in a row whose answers tell of him. */
enum { SECOND_LEADER_CERTAIN = 3 };

/* All zeros, except grace, when a reign begins. */
struct second_leader {
    int grace;    /* further questions for which an elected server may still wait for its quorum */
    int seen;     /* in answers to so many questions in a row, before the last one */
    bool is_seen; /* in an answer to the last one */
};

/* Takes in that the next question is being asked. */
static inline void second_leader_ask(struct second_leader *l)
{
    l->seen = l->is_seen ? l->seen + 1 : 0;
    l->is_seen = false;
}

/* Takes in an answer that names another leader. True if that is certain now, which is said once for each question. */
static inline bool second_leader_hear(struct second_leader *l)
{
    bool is_news = l->seen + 1 >= SECOND_LEADER_CERTAIN + l->grace && !l->is_seen;
    l->is_seen = true;
    return is_news;
}

#endif
