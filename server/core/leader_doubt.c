/* SPDX-License-Identifier: Apache-2.0 */
/*
 * D9: a member in doubt may have forgotten a write that only an absent member still has. So a new
 * leader needs either a quorum without such members, or every voter. In the second case, E5 makes
 * the leader step aside for whichever voter has that write.
 */
#include "server/core/leader_parts.h"

#include "server/tree/mutant.h"

enum { NOBODY = -1 };

struct gathering {
    const struct zab *z;
    handler_fn *is_in;
};

static bool is_in_and_sure(const struct handler *h, const void *arg)
{
    const struct gathering *g = arg;
    return g->is_in(h, NULL) && !h->is_in_doubt;
}

static bool is_sure(const void *arg, int64_t sid)
{
    const struct gathering *g = arg;
    if (sid == g->z->ensemble.self_sid) {
        return !g->z->is_in_doubt;
    }
    return leader_has_follower(g->z, sid, is_in_and_sure, g);
}

/* A server that abstains does not count, but has shown that it has no write to offer. */
static bool is_present(const struct handler *h, const void *arg)
{
    const struct gathering *g = arg;
    return g->is_in(h, NULL) || (h->state >= HANDLER_ACKED && h->last_zxid == -1);
}

static bool has_weight(const struct quorum_config *c, int64_t sid)
{
    const struct quorum_server *server = quorum_config_find(c, sid);
    return server && !server->is_observer && server->weight > 0;
}

int64_t leader_find_absent(const struct zab *z, handler_fn *is_in)
{
    const struct gathering g = { z, is_in };
    const struct ensemble *e = &z->ensemble;
    int64_t voters[ENSEMBLE_VOTERS_MAX];
    int32_t count = ensemble_voters(e, voters);
    for (int32_t i = 0; i < count; i++) {
        bool matters = has_weight(e->active, voters[i]) || has_weight(e->last_seen, voters[i]);
        if (matters && !leader_has_follower(z, voters[i], is_present, &g)) {
            return voters[i];
        }
    }
    return NOBODY;
}

bool leader_has_safe_quorum(const struct zab *z, handler_fn *is_in)
{
    const struct gathering g = { z, is_in };
    return leader_has_quorum(z, is_in, NULL) &&
           (ensemble_has_quorum(&z->ensemble, is_sure, &g) ||
            leader_find_absent(z, is_in) == NOBODY || MUTANT(D9));
}

static int64_t find_doubted(const struct zab *z)
{
    list_for_each (it, &z->leader.handlers) {
        const struct handler *h = list_entry(it, struct handler, all);
        if (h->is_in_doubt && ensemble_is_voter(&z->ensemble, h->sid)) {
            return h->sid;
        }
    }
    return z->ensemble.self_sid;
}

struct leader_wait leader_find_wait(const struct zab *z)
{
    if (z->role != STATE_LEADING || z->leader.phase > LEADER_EPOCH ||
        !leader_has_quorum(z, leader_has_said_epoch, NULL) ||
        leader_has_safe_quorum(z, leader_has_said_epoch)) {
        return (struct leader_wait){ NOBODY, NOBODY };
    }
    return (struct leader_wait){ leader_find_absent(z, leader_has_said_epoch), find_doubted(z) };
}
