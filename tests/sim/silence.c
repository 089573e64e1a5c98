/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/silence.h"

#include <inttypes.h>

#include "server/core/reads.h"
#include "tests/sim/stalls.h"
#include "tests/sim/world.h"

enum {
    TROUBLES_PER_RUN = 3,
    STEP_US = 5000,
    ELECTION_US = 700000, /* in which an election and a synchronisation end on a LAN */
    CUT_US_MAX = 5000000,
    PAUSES = 6,        /* in a row, not all of which may cause an election */
    SLACK_BEATS = 4,   /* Beats are counted coarsely, and a server's idea of the silence lags. */
    SEARCH_BEATS = 10, /* in which a server whose link was closed must reach a leader */
};

static int64_t min_of(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t beats_us(const struct world *w, int64_t beats)
{
    return beats * w->plan.beat_ms * 1000;
}

static int64_t patience_us(const struct world *w)
{
    return beats_us(w, w->plan.sync_limit_ticks);
}

static int64_t elapsed_us(const struct world *w)
{
    return w->now_us - w->silence.since_us;
}

static bool is_running(const struct node *n)
{
    return n->is_up && !n->is_paused;
}

/* ---- connections ----------------------------------------------------------------------------- */

void silence_on_closed(struct world *w, const struct user *u, const struct link *link)
{
    if (w->silence.links[u->index].link == link) {
        w->silence.links[u->index].closed_us = w->now_us;
    }
}

void silence_on_committed(struct world *w, const struct known_txn *k)
{
    struct txn txn;
    if (!w->silence.is_on || !txn_decode(k->entry.data, k->entry.len, &txn) ||
        txn.hdr.type != OP_CLOSE_SESSION || txn.hdr.cxid != 0) {
        return;
    }
    for (const struct user *u = w->users; u < w->users + w->plan.user_count; u++) {
        if (u->session_id == txn.hdr.session_id && u->state == USER_READY &&
            u->link->end[1].is_open && w->now_us - u->heard_us < u->timeout_ms * 2000 / 3) {
            sim_fail(w, "user %d is connected to server %d beyond its session", u->index,
                     u->server + 1);
        }
    }
}

static void begin_trouble(struct world *w, const struct node *n, const char *name)
{
    struct silence *s = &w->silence;
    world_note(w, n->index, name, 0, 0);
    *s = (struct silence){ .is_on = true, .since_us = w->now_us };
    for (const struct user *u = w->users; u < w->users + w->plan.user_count; u++) {
        /* Only an answered write shows that the server has delivered the session's move. */
        if (u->state == USER_READY && u->last_write_invoked_us >= u->ready_us) {
            s->links[u->index] = (struct silence_link){ u->link, u->timeout_ms, 0 };
        }
    }
}

/* Returns how long a server that hears no leader must keep a connection. Its last contact may be
 * half a tick older than the silence, and its clock a little fast. */
static int64_t kept_us(const struct world *w, int32_t timeout_ms, bool has_led)
{
    int64_t ms = min_of(timeout_ms * 2 / 3, has_led ? INT32_MAX : timeout_ms / 2 + TICK_MS / 2);
    int64_t us = min_of(ms * 1000, world_sync_limit_us(w)) - TICK_MS * 1000 / 2;
    return us * 98 / 100 - beats_us(w, SLACK_BEATS);
}

/* Ends a trouble. The clients of the server `excused` may have been disconnected. */
static void check_connections(struct world *w, const struct node *leader,
                              const struct node *excused)
{
    const struct silence *s = &w->silence;
    for (int32_t i = 0; i < w->plan.user_count && !s->has_no_bridge; i++) {
        const struct silence_link *l = &s->links[i];
        const struct node *n = l->link ? &w->nodes[l->link->end[1].endpoint] : NULL;
        if (!n || n == excused || l->closed_us == 0) {
            continue;
        }
        int64_t served_us = s->served_us[n->index];
        int64_t silent_us = min_of(l->closed_us, served_us ? served_us : INT64_MAX) - s->since_us;
        if (silent_us < kept_us(w, l->timeout_ms, n == leader)) {
            sim_fail(w, "server %d has disconnected user %d after a silence of %" PRId64 " ms",
                     n->index + 1, i, silent_us / 1000);
        }
        world_saw(w, SEEN_LET_GO);
    }
}

/* ---- waiting --------------------------------------------------------------------------------- */

/* Waits until all running servers except one serve in a later epoch. */
static void await_epoch_after(struct world *w, int64_t epoch, const struct node *except,
                              int64_t bound_us)
{
    for (int32_t i = 0; i < w->plan.server_count;) {
        const struct node *n = &w->nodes[i];
        if (n == except || !is_running(n) || w->silence.served_us[i] != 0) {
            i++;
            continue;
        }
        if (elapsed_us(w) > bound_us) {
            sim_fail(w, "server %d has no new leader after %" PRId64 " ms", i + 1, bound_us / 1000);
        }
        world_wait(w, STEP_US);
        for (n = w->nodes; n < w->nodes + w->plan.server_count; n++) {
            int64_t *served_us = &w->silence.served_us[n->index];
            if (*served_us == 0 && is_running(n) && n->peer->is_serving &&
                n->peer->zab.current_epoch > epoch) {
                *served_us = w->now_us;
            }
        }
    }
}

/* Ends the trouble, and returns the leader once all servers follow it. */
static struct node *heal(struct world *w)
{
    faults_heal(w);
    world_wait(w, beats_us(w, SLACK_BEATS));
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        if (w->nodes[i].peer->is_serving && w->silence.served_us[i] == 0) {
            w->silence.served_us[i] = w->now_us;
        }
    }
    return stalls_await_leader(w);
}

static void check_no_election(struct world *w, int64_t epoch, const char *trouble)
{
    for (const struct node *n = w->nodes; n < w->nodes + w->plan.server_count; n++) {
        if (n->is_up && n->peer->zab.current_epoch != epoch) {
            sim_fail(w, "%s has caused an election", trouble);
        }
    }
}

static struct node *draw_learner(struct world *w, const struct node *leader, int32_t among)
{
    return &w->nodes[(leader->index + 1 + world_below(w, among - 1)) % among];
}

/* ---- the troubles ---------------------------------------------------------------------------- */

static void replace_leader(struct world *w, struct node *leader, int64_t epoch)
{
    int64_t how = world_below(w, 4);
    begin_trouble(w, leader, "falls silent");
    if (how == 0) {
        node_crash(w, leader);
    } else if (how == 1) {
        faults_cut_off(w, leader->index);
    } else {
        node_pause(w, leader);
    }
    await_epoch_after(w, epoch, leader, patience_us(w) + beats_us(w, SLACK_BEATS) + ELECTION_US);
    world_saw(w, SEEN_QUICK_ELECTION);
    world_wait(w, world_below(w, world_chance(w, 2) ? CUT_US_MAX : ELECTION_US));
    faults_heal(w);
    await_epoch_after(w, epoch, NULL, elapsed_us(w) + LIVENESS_BOUND_US);
    world_wait(w, beats_us(w, SLACK_BEATS));
    check_connections(w, leader, how == 0 ? leader : NULL);
}

/* With short beats, the election takes longer than the followers search for a leader. */
static void kill_leader(struct world *w, struct node *leader, int64_t epoch)
{
    begin_trouble(w, leader, "is killed");
    node_kill(w, leader);
    await_epoch_after(w, epoch, leader, ELECTION_US);
    world_wait(w, beats_us(w, SLACK_BEATS));
    int64_t last_us = 0;
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        last_us = w->silence.served_us[i] > last_us ? w->silence.served_us[i] : last_us;
    }
    if (last_us - w->silence.since_us < beats_us(w, SEARCH_BEATS - 1)) {
        check_connections(w, leader, leader);
    }
}

static void pause_leader_briefly(struct world *w, struct node *leader, int64_t epoch)
{
    begin_trouble(w, leader, "stumbles");
    node_pause(w, leader);
    world_wait(w, world_below(w, patience_us(w) - beats_us(w, SLACK_BEATS)));
    heal(w);
    check_no_election(w, epoch, "a short pause");
    check_connections(w, leader, NULL);
}

/* What the servers have missed while they did not run themselves is not the leader's silence. */
static void pause_all(struct world *w, struct node *leader, int64_t epoch)
{
    begin_trouble(w, leader, "all stumble");
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        node_pause(w, &w->nodes[i]);
    }
    world_wait(w, patience_us(w) + world_below(w, world_sync_limit_us(w) / 2 - patience_us(w)));
    heal(w);
    check_no_election(w, epoch, "a pause of all servers");
}

static void cut_off_learner(struct world *w, struct node *leader, int64_t epoch)
{
    const struct node *n = draw_learner(w, leader, w->plan.server_count);
    begin_trouble(w, n, "is cut off");
    if (world_chance(w, 2)) {
        faults_cut_off(w, n->index);
    } else {
        w->net.blocked[n->index][leader->index] = true;
        w->net.blocked[leader->index][n->index] = world_chance(w, 2);
    }
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        w->silence.served_us[i] = i == n->index ? 0 : w->now_us;
    }
    world_wait(w, world_below(w, min_of(CUT_US_MAX, world_sync_limit_us(w) * 3 / 4)));
    heal(w);
    check_no_election(w, epoch, "a learner that was cut off");
    check_connections(w, NULL, NULL);
}

static void break_link_of(struct world *w, const struct node *follower)
{
    int side;
    struct link *l = net_find(w, follower->index, follower->peer->zab.learner.link, &side);
    net_break(w, l);
}

/* The follower rejoins the epoch that it has left, while its writes may still be in flight. */
static void break_link(struct world *w, struct node *leader, int64_t epoch)
{
    const struct node *n = draw_learner(w, leader, w->plan.voter_count);
    begin_trouble(w, n, "is reset");
    break_link_of(w, n);
    world_wait(w, beats_us(w, 1));
    heal(w);
    check_no_election(w, epoch, "a broken link");
    check_connections(w, NULL, NULL);
}

static void refuse_follower(struct world *w, struct node *leader, int64_t epoch)
{
    const struct node *n = draw_learner(w, leader, w->plan.voter_count);
    begin_trouble(w, n, "is refused");
    break_link_of(w, n);
    while (n->peer->is_serving) {
        world_wait(w, 100);
    }
    faults_cut_off(w, n->index);
    world_wait(w, beats_us(w, SEARCH_BEATS + SLACK_BEATS) + TICK_MS * 1000 / 2);
    for (const struct user *u = w->users; u < w->users + w->plan.user_count; u++) {
        if (u->state == USER_READY && u->server == n->index) {
            sim_fail(w, "server %d keeps user %d although it is refused", n->index + 1, u->index);
        }
    }
    check_no_election(w, epoch, "a refused follower");
}

/* Members that have restarted may have lost what only the silent leader still has. */
static void restart_witnesses(struct world *w, struct node *leader, int64_t epoch)
{
    begin_trouble(w, leader, "has few witnesses");
    node_pause(w, leader);
    for (int32_t i = 1; i <= w->plan.voter_count / 2; i++) {
        struct node *n = &w->nodes[(leader->index + i) % w->plan.voter_count];
        node_kill(w, n);
        node_start(w, n);
    }
    world_wait(w, min_of(patience_us(w) + 2 * ELECTION_US, world_sync_limit_us(w) * 3 / 4));
    check_no_election(w, epoch, "a member that has restarted");
}

static void pause_every_leader(struct world *w, struct node *leader, int64_t epoch)
{
    begin_trouble(w, leader, "keeps stalling");
    for (int i = 0; i < PAUSES; i++) {
        node_pause(w, leader);
        world_wait(w, patience_us(w) + beats_us(w, SLACK_BEATS));
        leader = heal(w);
        if (leader->peer->zab.current_epoch == epoch) {
            world_saw(w, SEEN_PATIENCE_GROWN);
            return;
        }
        epoch = leader->peer->zab.current_epoch;
        world_wait(w, beats_us(w, SLACK_BEATS));
    }
    sim_fail(w, "each of %d pauses in a row has caused an election", PAUSES);
}

void silence_play(struct world *w)
{
    static void (*const troubles[])(struct world *, struct node *, int64_t) = {
        replace_leader,       replace_leader,  replace_leader,    kill_leader,
        pause_leader_briefly, pause_all,       cut_off_learner,   cut_off_learner,
        break_link,           refuse_follower, restart_witnesses, pause_every_leader,
    };
    stalls_await_leader(w);
    world_wait(w, ELECTION_US);
    for (int i = 0; i < TROUBLES_PER_RUN; i++) {
        struct node *leader = stalls_await_leader(w);
        int64_t epoch = leader->peer->zab.current_epoch;
        troubles[world_below(w, sizeof(troubles) / sizeof(troubles[0]))](w, leader, epoch);
        bool was_alarmed = heal(w)->peer->zab.current_epoch != epoch;
        /* An alarm doubles the patience for syncLimit. */
        world_wait(w, ELECTION_US + (was_alarmed ? world_sync_limit_us(w) : 0));
    }
    w->silence.is_on = false;
}
