/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/leader_parts.h"
#include "server/core/zab_config.h"
#include "server/core/zxid.h"
#include "server/tree/mutant.h"

/* How long a leader that has handed over waits for the others to leave, in ticks. */
enum { RETIRE_TICKS = 2 };

/* ---- what needs two quorums ------------------------------------------------------------------ */

static bool is_synced_follower(const struct handler *h, const void *arg)
{
    (void)arg;
    return h->state == HANDLER_ACTIVE;
}

bool leader_is_synced_quorum(const void *arg, const struct quorum_config *c)
{
    return leader_has_quorum_of(arg, c, is_synced_follower, NULL);
}

static bool has_secure_port(const struct quorum_config *c)
{
    for (size_t i = 0; i < c->server_count; i++) {
        if (c->servers[i].clients[CLIENT_ENTRANCE_SECURE].port > 0) {
            return true;
        }
    }
    return false;
}

/* Apache's learners before 3.10 leave whoever proposes a port for TLS, and fail at that txn again whenever they come
 * back. Nothing that they say tells them from later ones. */
bool leader_is_readable(const void *arg, const struct quorum_config *c)
{
    const struct zab *z = arg;
    bool has_apaches = false;
    list_for_each (it, &z->leader.handlers) {
        const struct handler *h = list_entry(it, struct handler, all);
        has_apaches = has_apaches || (h->state > HANDLER_NEW && !h->understands_handover);
    }
    return !has_apaches || !has_secure_port(c);
}

/* A reconfig and what comes behind it need a quorum of the new configuration, too; when it is
 * committed, its own quorum is enough. */
int64_t leader_committable(const struct zab *z)
{
    const struct ensemble *e = &z->ensemble;
    const struct quorum *q = &z->leader.quorum;
    int64_t until = quorum_committed(q, e->active);
    int64_t change = e->last_seen->version;
    if (ensemble_is_pending(e) && until >= change && !MUTANT(R1)) {
        int64_t until_new = quorum_committed(q, e->last_seen);
        if (until_new < change) {
            /* What is in front of it. The first txn of an epoch has only what is committed there. */
            until = zxid_counter(change) == 1 ? z->history.committed_zxid : change - 1;
        } else {
            until = change; /* and then on with the new one alone */
        }
    }
    return until < z->history.logged_zxid ? until : z->history.logged_zxid;
}

/* ---- who leads on ---------------------------------------------------------------------------- */

/* It stays if it votes at the same addresses. Else the voter that has acked the most; enough of them
 * have acked the change. */
static int64_t designate(const struct zab *z, const struct quorum_config *old)
{
    const struct quorum_config *new = z->ensemble.last_seen;
    int64_t self_sid = z->ensemble.self_sid;
    const struct quorum_server *self = quorum_config_find(new, self_sid);
    const struct quorum_server *was = quorum_config_find(old, self_sid);
    if (self && !self->is_observer && was && quorum_config_same_address(self, was)) {
        return self_sid;
    }
    int64_t best = self_sid;
    int64_t best_zxid = new->version - 1;
    for (size_t i = 0; i < new->server_count; i++) {
        const struct quorum_server *server = &new->servers[i];
        int64_t acked = quorum_acked(&z->leader.quorum, server->sid);
        if (!server->is_observer && server->sid != self_sid && acked > best_zxid) {
            best = server->sid;
            best_zxid = acked;
        }
    }
    return best;
}

/* Nothing more is proposed or committed: who was told leaves by itself, and knows whom to follow. */
static void retire(struct zab *z, int64_t designated)
{
    struct leader *l = &z->leader;
    l->phase = LEADER_RETIRING;
    l->designated_sid = designated;
    l->deadline_ms = z->now_ms + zab_ticks_ms(z, RETIRE_TICKS);
}

void leader_leave(struct zab *z)
{
    if (z->leader.designated_sid == z->ensemble.self_sid) {
        zab_look(z, "not a voter any more");
    } else {
        zab_follow_designated(z, z->leader.designated_sid, "another server was designated to lead");
    }
}

/* ---- activation ------------------------------------------------------------------------------ */

static void send_activation(struct zab *z, const struct proposal *p, int64_t designated)
{
    struct buf follower = BUF_EMPTY;
    struct buf observer = BUF_EMPTY;
    put_long(&follower, designated);
    put_long(&observer, designated);
    buf_append(&observer, buf_head(&p->entry), p->entry.len);
    list_for_each (it, &z->leader.handlers) {
        struct handler *h = list_entry(it, struct handler, all);
        if (h->state < HANDLER_SYNCING) {
            continue;
        }
        leader_send_held_commits(z, h);
        const struct buf *data = h->is_observer ? &observer : &follower;
        leader_send(z, h->link, h->is_observer ? ZAB_INFORMANDACTIVATE : ZAB_COMMITANDACTIVATE,
                    p->zxid, (struct slice){ data->data, (int32_t)data->len });
    }
    buf_fini(&follower);
    buf_fini(&observer);
}

void leader_commit_config(struct zab *z, const struct proposal *p)
{
    int64_t designated = designate(z, z->ensemble.active);
    zab_activate_config(z);
    send_activation(z, p, designated);
    leader_send_held_uptodate(z);
    if (designated != z->ensemble.self_sid) {
        retire(z, designated);
    }
}

/* The configuration that the history ends with, or that an earlier leader could not complete, is in force
 * with the history; a static one gets its version. */
void leader_activate_config(struct zab *z)
{
    if (ensemble_is_pending(&z->ensemble)) {
        zab_activate_config(z);
    }
}

void leader_retire_unless_voter(struct zab *z)
{
    if (!z->ensemble.is_alone && !ensemble_is_self_voter(&z->ensemble)) {
        retire(z, z->ensemble.self_sid);
    }
}

/* ---- members by files (ZAB-21) ----------------------------------------------------------------- */

struct wish {
    const struct zab *z;
    uint64_t votes;
};

/* One whose disk has nothing cannot elect: new members that need its vote would never get a leader (D1). And while the
 * ensemble serves, a new epoch waits until it has been sent what it lacks, or everybody would wait for that. */
static bool has_tree(const struct zab *z, const struct handler *h)
{
    bool may_wait = z->leader.phase < LEADER_BROADCAST;
    return h->state >= HANDLER_SYNCED ||
           (may_wait && h->state >= HANDLER_ACKED && h->last_zxid != -1);
}

static bool has_file(const void *arg, int64_t sid)
{
    const struct wish *wish = arg;
    if (sid == wish->z->ensemble.self_sid) {
        return quorum_config_votes(wish->z->ensemble.wanted) == wish->votes;
    }
    list_for_each (it, &wish->z->leader.handlers) {
        const struct handler *h = list_entry(it, struct handler, all);
        if (h->sid == sid && !h->is_observer && has_tree(wish->z, h) &&
            h->wanted_votes == wish->votes) {
            return true;
        }
    }
    return false;
}

static bool is_wanted_by_quorum(const struct zab *z, const struct quorum_config *c)
{
    const struct wish wish = { z, quorum_config_votes(c) };
    return wish.votes != quorum_config_votes(z->ensemble.active) &&
           quorum_config_has_quorum(c, has_file, &wish);
}

/* What a new file says, and the files of a quorum of those that it names. NULL: there is none. */
static struct quorum_config *find_wish(const struct zab *z)
{
    const struct ensemble *e = &z->ensemble;
    if (z->config.is_reconfig_enabled || ensemble_is_pending(e)) {
        return NULL;
    }
    if (ensemble_wants_news(e) && is_wanted_by_quorum(z, e->wanted)) {
        return e->wanted;
    }
    list_for_each (it, &z->leader.handlers) {
        const struct handler *h = list_entry(it, struct handler, all);
        if (h->wanted && is_wanted_by_quorum(z, h->wanted)) {
            return h->wanted;
        }
    }
    return NULL;
}

void leader_heed_wishes(struct zab *z)
{
    struct quorum_config *c = find_wish(z);
    if (!c || !handover_can_roll(z)) {
        return;
    }
    quorum_config_unref(z->leader.next);
    z->leader.next = quorum_config_ref(c);
    if (quorum_config_is_voter(c, z->ensemble.self_sid) || !handover_has_successor(z)) {
        handover_roll(z);
    } else {
        handover_yield(z, false);
    }
}

/* Who joins with a configuration of its own, which may be a part of the truth, has version 0: what is
 * established must be later. */
static void see_with_epoch(struct zab *z, const struct quorum_config *members)
{
    bool is_static = !z->config.is_reconfig_enabled;
    struct quorum_config *c = quorum_config_derive(members, is_static ? z->ensemble.wanted : NULL,
                                                   zxid_make(z->leader.epoch, 0), is_static);
    zab_see_config(z, c);
    if (MUTANT(F2)) {
        zab_activate_config(z);
    }
    quorum_config_unref(c);
}

void leader_choose_members(struct zab *z)
{
    const struct ensemble *e = &z->ensemble;
    const struct quorum_config *wish = find_wish(z);
    wish = wish && quorum_config_is_voter(wish, e->self_sid) ? wish : NULL;
    if (z->leader.next || wish) {
        see_with_epoch(z, z->leader.next ? z->leader.next : wish);
    } else if (e->active->version == 0 && e->last_seen->version == 0) {
        see_with_epoch(z, e->active);
    }
    quorum_config_unref(z->leader.next);
    z->leader.next = NULL;
}
