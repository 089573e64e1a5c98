/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/truth.h"

#include "tests/sim/world.h"

struct loss {
    const struct world *w;
    const struct node *lost; /* whose disk is to go */
    bool votes;              /* with the next one, before a leader has sent it anything */
    int64_t zxid;            /* the last that is committed */
    int64_t epoch;           /* the newest that a server knows */
};

static struct loss make_loss(const struct world *w, const struct node *lost, bool votes)
{
    const struct truth *t = &w->truth;
    struct loss loss = { w, lost, votes, 0, 0 };
    loss.zxid = t->committed_count > 0 ? t->committed[t->committed_count - 1] : 0;
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        const struct node *n = &w->nodes[i];
        int64_t epoch = n->is_up ? n->peer->zab.current_epoch : 0;
        loss.epoch = epoch > loss.epoch ? epoch : loss.epoch;
    }
    return loss;
}

/* An ack on its way may still make a txn committed that this disk has. */
static bool is_led(const struct world *w, int64_t sid)
{
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        const struct node *n = &w->nodes[i];
        if (!n->is_up || n->peer->zab.role != STATE_LEADING) {
            continue;
        }
        list_for_each (it, &n->peer->zab.leader.handlers) {
            if (list_entry(it, struct handler, all)->sid == sid) {
                return true;
            }
        }
    }
    return false;
}

static bool has_all(const struct loss *loss, const struct node *n)
{
    return loss->zxid == 0 || truth_leads_to(&loss->w->truth, loss->zxid, n->durable_zxid);
}

/* What `zkserver status' says of one that may be left alone. */
static bool is_in_sync(const struct loss *loss, const struct node *n)
{
    return n->is_up && !n->is_paused && n->peer->is_serving &&
           n->peer->zab.current_epoch == loss->epoch && !ensemble_is_pending(&n->ensemble) &&
           has_all(loss, n);
}

/* Might this server vote for a history in which something is missing? */
static bool may_mislead(const void *arg, int64_t sid)
{
    const struct loss *loss = arg;
    const struct node *n = &loss->w->nodes[sid - 1];
    if (n == loss->lost) {
        return loss->votes;
    }
    return loss->votes ? !is_in_sync(loss, n) : !n->is_blank && !has_all(loss, n);
}

static bool can_vote(const void *arg, int64_t sid)
{
    const struct loss *loss = arg;
    const struct node *n = &loss->w->nodes[sid - 1];
    return n == loss->lost ? loss->votes : !n->is_blank;
}

/* A server with a new database and servers without one form a new ensemble if their files name nobody else (I4). */
static bool may_form_new_ensemble(const struct loss *loss)
{
    bool has_new = loss->votes;
    bool has_blank = !loss->votes;
    for (int32_t i = 0; i < loss->w->plan.server_count; i++) {
        const struct node *n = &loss->w->nodes[i];
        if (n != loss->lost) {
            has_blank |= n->is_blank;
            has_new |= !n->is_blank && (n->durable_zxid == 0 || n->ensemble.active->version == 0);
        }
    }
    return loss->w->plan.has_operator && has_new && has_blank;
}

bool truth_can_spare(const struct world *w, const struct node *lost, bool votes)
{
    const struct loss loss = make_loss(w, lost, votes);
    bool is_possible = !is_led(w, lost->sid) && !may_form_new_ensemble(&loss);
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        const struct ensemble *e = &w->nodes[i].ensemble;
        const struct quorum_config *known[] = { e->active, e->last_seen };
        for (int k = 0; k < 2; k++) {
            is_possible &= !quorum_config_has_quorum(known[k], may_mislead, &loss) &&
                           quorum_config_has_quorum(known[k], can_vote, &loss);
        }
    }
    return is_possible;
}

int64_t truth_newest(const struct truth *t)
{
    return t->txn_count > 0 ? t->txns[t->txn_count - 1]->zxid : 0;
}

bool truth_can_go_back(const struct world *w, const struct node *n, int64_t newest_zxid,
                       int64_t members_version)
{
    const struct truth *t = &w->truth;
    bool is_safe = !is_led(w, n->sid) && t->committed_count > 0 &&
                   t->committed[t->committed_count - 1] > newest_zxid;
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        is_safe &= w->nodes[i].ensemble.last_seen->version == members_version;
    }
    return is_safe;
}

bool truth_can_swap(const struct world *w, const struct node *a, const struct node *b)
{
    bool is_possible = !is_led(w, a->sid) && !is_led(w, b->sid);
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        const struct ensemble *e = &w->nodes[i].ensemble;
        is_possible &= quorum_config_is_voter(e->active, a->sid) &&
                       quorum_config_is_voter(e->active, b->sid) &&
                       quorum_config_is_voter(e->last_seen, a->sid) &&
                       quorum_config_is_voter(e->last_seen, b->sid);
    }
    return is_possible;
}

void truth_told_gone_back(struct world *w, struct node *n)
{
    if (!n->has_other_disk && !w->truth.is_over) {
        sim_fail(w, "server %d is said to have gone back, but has its own disk", n->index + 1);
    }
    n->has_other_disk = false;
    world_saw(w, SEEN_GONE_BACK);
}
