/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/invariants.h"

#include <stddef.h>

#include "server/core/zab.h"
#include "server/core/zxid.h"

#define RULE(holds, text)                                                                          \
    do {                                                                                           \
        if (!(holds)) {                                                                            \
            return text;                                                                           \
        }                                                                                          \
    } while (0)

/* Returns the zxid of the first undelivered proposal, or INT64_MAX if there is none. */
static int64_t first_in_flight(const struct history *h)
{
    const struct list *all = &h->inflight;
    return list_is_empty(all) ? INT64_MAX : list_entry(all->next, struct proposal, line)->zxid;
}

static const char *of_history(const struct history *h)
{
    RULE(h->synced_zxid <= h->logged_zxid, "only what is logged is durable");
    RULE(h->delivered_zxid <= h->committed_zxid, "only what is committed is delivered");
    RULE(h->delivered_zxid <= h->synced_zxid, "only what is durable is delivered (S13)");
    RULE(h->delivered_zxid < first_in_flight(h), "txns are delivered in the order of their zxids");
    return NULL;
}

static const char *of_serving(const struct zab *z, const struct zab_marks *before)
{
    const struct history *h = &z->history;
    int64_t next = first_in_flight(h);
    RULE(z->role != STATE_LOOKING, "clients are not served during an election");
    RULE(!z->recess.is_on, "a recess ends before clients are served");
    RULE(!z->is_disabled, "clients are not served from a disk that has failed (S13)");
    RULE(next > h->committed_zxid || next > h->synced_zxid,
         "clients are shown all that is committed and durable (S3)");
    RULE(!before->is_serving || h->delivered_zxid >= before->delivered_zxid,
         "nothing is taken back that clients have been shown");
    return NULL;
}

/* Checks the invariants of an ensemble's leader that has reached the broadcast phase. */
static const char *of_leader(const struct zab *z)
{
    const struct leader *l = &z->leader;
    int64_t first = zxid_make(l->epoch, 1);
    int64_t logged = z->history.logged_zxid;
    RULE(l->epoch == z->accepted_epoch, "a leader has accepted its epoch, and no later one (E1)");
    RULE(l->epoch == z->current_epoch, "a leader's history is that of its epoch (E2)");
    RULE(l->next_zxid == (logged < first ? first : logged + 1),
         "a leader makes the zxids of its epoch, without a gap");
    RULE(first_in_flight(&z->history) >= first,
         "a leader has delivered all of earlier epochs before it proposes (E6)");
    return NULL;
}

/* Checks the invariants of a follower or an observer that has acked NEWLEADER. */
static const char *of_learner(const struct zab *z)
{
    const struct learner *l = &z->learner;
    RULE(l->epoch <= z->accepted_epoch, "a learner has accepted its leader's epoch (E1)");
    RULE(l->epoch == z->current_epoch, "a learner's history is that of its leader's epoch (E2)");
    RULE(!l->is_rebuilding, "a learner's disk has the tree that it has acked (S5)");
    RULE(l->acked_zxid <= z->history.synced_zxid, "only what is durable is acked (S1)");
    return NULL;
}

static const char *of_role(const struct zab *z)
{
    if (z->role == STATE_LEADING) {
        return z->leader.phase == LEADER_BROADCAST && !z->ensemble.is_alone ? of_leader(z) : NULL;
    }
    return z->role != STATE_LOOKING && z->learner.state >= LEARNER_ACKED ? of_learner(z) : NULL;
}

struct zab_marks invariants_mark(const struct zab *z)
{
    /* After the server has given up one role (such as follower) and before it takes the next, it
     * may reload its state from a disk that has been replaced. The accepted epoch is therefore
     * allowed to decrease at that time. */
    int64_t promised = z->is_draining ? INT64_MIN : z->accepted_epoch;
    return (struct zab_marks){ promised, z->history.delivered_zxid, z->is_serving };
}

const char *invariants_find_broken(const struct zab *z, const struct zab_marks *before)
{
    RULE(z->accepted_epoch >= before->accepted_epoch, "an epoch that was accepted stays so (E1)");
    const char *broken = of_history(&z->history);
    if (!broken && z->is_serving) {
        broken = of_serving(z, before);
    }
    return broken ? broken : of_role(z);
}
