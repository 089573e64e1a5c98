/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/zab_rival.h"

#include <string.h>

#include "server/core/comment_line.h"
#include "server/core/zab_config.h"
#include "server/core/zab_identity.h"
#include "server/core/zxid.h"
#include "server/tree/mutant.h"

/* ---- this server ----------------------------------------------------------------------------- */

bool divergence_is_lone_voter(const struct divergence *f, int64_t sid)
{
    return f->stage == DIVERGENCE_LONE && f->sid == sid;
}

bool zab_is_lone(const struct zab *z)
{
    return divergence_is_lone_voter(&z->ensemble.divergence, z->ensemble.self_sid);
}

bool zab_was_standalone(const struct zab *z)
{
    return z->ensemble.divergence.stage == DIVERGENCE_STANDALONE && !z->ensemble.has_yielded;
}

int64_t zab_own_epoch(const struct zab *z)
{
    int64_t listed = zxid_epoch(z->ensemble.last_seen->version);
    return listed > z->current_epoch ? listed : z->current_epoch;
}

/* Returns true if this server has not seen the member list that was activated in the given epoch.
 * Comparing the server's current epoch is not enough, because after histories have diverged, both
 * groups of servers may hold elections. */
static bool is_before(const struct zab *z, int64_t epoch)
{
    const struct ensemble *e = &z->ensemble;
    if (divergence_is_open(&e->divergence)) {
        return zxid_epoch(e->divergence.point.zxid) < epoch;
    }
    if (e->last_seen->version == 0) {
        return z->current_epoch < epoch;
    }
    return zxid_epoch(e->last_seen->version) < epoch;
}

int64_t zab_contact_timeout_ms(const struct zab *z)
{
    return ELECTION_RESEND_MAX_MS + zab_ticks_ms(z, z->config.sync_limit_ticks);
}

/* ---- comparing two histories ----------------------------------------------------------------- */

bool rival_has_left_us(const struct zab *z, const struct rival *r)
{
    const struct quorum_config *active = z->ensemble.active;
    switch (r->divergence.stage) {
    case DIVERGENCE_STANDALONE:
        return active->version > 0 || zab_was_standalone(z);
    case DIVERGENCE_LONE:
        return r->list->version > active->version ||
               quorum_config_votes(r->list) != quorum_config_votes(active);
    case DIVERGENCE_GROWN:
        return is_before(z, r->divergence.epoch);
    case DIVERGENCE_REJOINED:
        return zab_own_epoch(z) < r->divergence.epoch;
    default:
        return false;
    }
}

/* Returns true if this server has left its quorum to serve alone, and the server r could replace
 * the history that this server has written since. Whether r could do so depends on the version of
 * r's member list. */
static bool have_we_left(const struct zab *z, const struct rival *r)
{
    if (zab_was_standalone(z)) {
        return r->list->version > 0;
    }
    return z->ensemble.divergence.stage == DIVERGENCE_LONE &&
           r->list->version > z->ensemble.last_seen->version;
}

bool rival_find_point(const struct zab *z, struct rival *r)
{
    const struct divergence *own = &z->ensemble.divergence;
    if (MUTANT(F14) || divergence_is_same(own, &r->divergence)) {
        return false;
    }
    bool is_reported = r->report.kind != REPORT_NONE;
    bool is_theirs = rival_has_left_us(z, r);
    bool is_ours = have_we_left(z, r) || (is_theirs && divergence_is_open(own)) ||
                   (!is_theirs && is_reported && own->stage != DIVERGENCE_NONE);
    r->point = is_theirs ? r->divergence.point : own->point;
    if (is_ours && own->point.zxid < r->point.zxid) {
        r->point = own->point;
    }
    int64_t shared_zxid = divergence_find_shared(own, &r->divergence);
    if (shared_zxid > r->point.zxid) {
        r->point = (struct divergence_point){ .zxid = shared_zxid };
    }
    if (is_theirs && is_before(z, r->divergence.previous_epoch) &&
        r->divergence.previous_zxid < r->point.zxid) {
        r->point = (struct divergence_point){ .zxid = r->divergence.previous_zxid };
    }
    if (zab_is_lone(z) && is_reported && r->report.complete_zxid < r->point.zxid) {
        r->point = (struct divergence_point){ .zxid = r->report.complete_zxid };
    }
    return is_theirs || is_ours;
}

struct witness_filter {
    const struct quorum *witnesses;
    int64_t zxid;
};

static bool may_have_acked(const void *arg, int64_t sid)
{
    const struct witness_filter *f = arg;
    int64_t zxid = quorum_acked(f->witnesses, sid);
    return zxid == 0 || zxid > f->zxid;
}

/* Returns true if this server's txns after the point of divergence cannot have been committed
 * (F16). That is the case if the members that may have acknowledged those txns are too few to form
 * a quorum. */
static bool is_tail_uncommitted(const struct zab *z, const struct rival *r)
{
    const struct ensemble *e = &z->ensemble;
    const struct witness_filter f = { &z->divergence.witnesses, r->point.zxid };
    return !z->is_serving && !divergence_is_open(&e->divergence) &&
           !quorum_config_has_quorum(e->active, may_have_acked, &f);
}

static bool has_same_tree(const struct zab *z, const struct rival *r)
{
    int64_t digest;
    return comment_line_parse(r->text, RIVAL_TREE_KEY, &digest, 1) &&
           digest == divergence_digest_tree(z->tree) &&
           z->tree->last_zxid >= z->history.logged_zxid;
}

/* Returns true if this server is responsible for protecting the txns that it has logged since the
 * histories diverged. Suppose that this server follows a leader that left its quorum to serve
 * alone. If the server r belongs with that leader too, the leader is responsible, and this server
 * is not. */
static bool answers_for_history(const struct zab *z, const struct rival *r)
{
    const struct ensemble *e = &z->ensemble;
    if (zab_is_unused(z)) {
        return false;
    }
    if (e->divergence.stage == DIVERGENCE_LONE && !zab_is_lone(z)) {
        bool is_voters_side =
            r->list->voter_count == 1
                ? quorum_config_is_voter(r->list, e->divergence.sid)
                : r->divergence.stage == DIVERGENCE_GROWN && r->divergence.sid == e->divergence.sid;
        return !is_voters_side;
    }
    return e->active->version > 0 || zab_was_standalone(z) ||
           r->divergence.stage == DIVERGENCE_LONE;
}

/*
 * Returns true if this server has a client's write after the point where the histories diverged. A
 * negative result is cached, because the search can walk the whole tree, and every vote triggers
 * it.
 *
 * A member that has run standalone does not count its clients' locks as writes. Otherwise those
 * locks could force a serving quorum to give up the locks of its own clients.
 */
static bool search_for_writes(struct zab *z, struct divergence_point point)
{
    enum divergence_locks locks =
        zab_was_standalone(z) ? DIVERGENCE_LOCKS_IGNORED : DIVERGENCE_LOCKS_COUNT;
    const struct divergence_search search = { point, z->history.logged_zxid, z->tree->last_zxid,
                                              z->tree->digest, locks };
    if (memcmp(&search, &z->divergence.clean_search, sizeof(search)) == 0) {
        return false;
    }
    if (divergence_has_writes(z->tree, &z->history, point, locks)) {
        return true;
    }
    z->divergence.clean_search = search;
    return false;
}

bool rival_lacks_writes(struct zab *z, const struct rival *r)
{
    struct divergence_watch *w = &z->divergence;
    if (w->point.zxid != r->point.zxid) {
        w->written_until_ms = 0;
    }
    w->point = r->point;
    if (!answers_for_history(z, r) || is_tail_uncommitted(z, r) || has_same_tree(z, r)) {
        return false;
    }
    if (z->now_ms >= w->written_until_ms) {
        bool is_found = search_for_writes(z, r->point);
        w->written_until_ms = is_found ? z->now_ms + zab_contact_timeout_ms(z) : 0;
    }
    return w->written_until_ms != 0;
}
