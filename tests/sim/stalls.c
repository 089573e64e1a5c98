/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/stalls.h"

#include "common/assert.h"
#include "tests/sim/node_parts.h"
#include "tests/sim/world.h"

enum {
    STEP_US = 10000,
    FAILOVERS = 24, /* Without E12, the pause of ZAB-12 exceeds the bound after 18 failovers. */
    WRITE_US_MAX = 2000000,
};

/* ---- waiting --------------------------------------------------------------------------------- */

/* Lets one step of time pass, and fails the run if the awaited thing is overdue. */
static void keep_waiting(struct world *w, int64_t deadline_us, const char *what)
{
    if (w->now_us >= deadline_us) {
        sim_fail(w, "liveness: the bound has passed while waiting for %s", what);
    }
    world_wait(w, STEP_US);
}

static void wait_for_commit(struct world *w, int64_t bound_us)
{
    int64_t since_us = w->now_us;
    while (!liveness_has_committed(w, since_us)) {
        keep_waiting(w, since_us + bound_us, "a commit");
    }
}

/* Returns the leader if all running servers serve, and otherwise NULL. */
static struct node *find_common_leader(struct world *w)
{
    struct node *leader = NULL;
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        struct node *n = &w->nodes[i];
        if (n->is_up && !n->peer->is_serving) {
            return NULL;
        }
        if (n->is_up && n->peer->is_leader) {
            leader = n;
        }
    }
    return leader;
}

struct node *stalls_await_leader(struct world *w)
{
    int64_t deadline_us = w->now_us + LIVENESS_BOUND_US;
    while (!find_common_leader(w)) {
        keep_waiting(w, deadline_us, "all running servers to serve");
    }
    return find_common_leader(w);
}

/* ---- closed-port and failing-leaders --------------------------------------------------------- */

/* The highest sid wins among servers without a txn. Its voters dial it for syncLimit (E13), which
 * on their slow clocks may last a quarter longer. */
static void play_closed_port(struct world *w)
{
    int64_t since_us = w->now_us;
    faults_close_port(w, w->plan.voter_count - 1);
    wait_for_commit(w, world_sync_limit_us(w) * 5 / 4 + LIVENESS_BOUND_US);
    if (w->now_us - since_us > LIVENESS_BOUND_US) {
        world_saw(w, SEEN_SUBSTITUTE_LED);
    }
}

static void play_failing_leaders(struct world *w)
{
    for (int i = 0; i < FAILOVERS; i++) {
        struct node *leader = stalls_await_leader(w);
        node_kill(w, leader);
        stalls_await_leader(w);
        node_start(w, leader);
    }
    world_saw(w, SEEN_LEADERS_FAILED);
}

/* ---- last-copy ------------------------------------------------------------------------------- */

/* The laggards and the forgetful server are a quorum without the holder. With five voters, one
 * further server has the writes too, but stays down until the story ends. The forgetful server
 * returns with an earlier image of its disk, because an emptied one would be in doubt (D9). */
struct cast {
    struct node *laggards[SERVERS_MAX / 2];
    int32_t laggard_count;
    struct node *holder;
    struct node *forgetful;
};

static struct node *draw_running(struct world *w, const struct node *except)
{
    for (;;) {
        int64_t i = world_below(w, w->plan.server_count);
        if (w->nodes[i].is_up && &w->nodes[i] != except) {
            return &w->nodes[i];
        }
    }
}

/* Stops a minority, lets the other servers acknowledge writes, stops them too, and rolls one of
 * them back. Returns false if the users have made no such write. */
static bool leave_last_copy(struct world *w, struct cast *cast)
{
    stalls_await_leader(w);
    world_wait(w, world_below(w, WRITE_US_MAX));
    const struct node *leader = stalls_await_leader(w);
    cast->laggard_count = w->plan.voter_count / 2;
    for (int32_t i = 0; i < cast->laggard_count; i++) {
        cast->laggards[i] = draw_running(w, leader);
        node_kill(w, cast->laggards[i]);
    }
    cast->holder = draw_running(w, NULL);
    cast->forgetful = draw_running(w, cast->holder);
    w->operator.image = fake_fs_image(cast->forgetful->fs, 0);
    int32_t shared_count = w->ledger.count;
    int64_t deadline_us = w->now_us + WRITE_US_MAX;
    while (!ledger_has_write_since(&w->ledger, shared_count)) {
        if (w->now_us >= deadline_us) {
            return false;
        }
        world_wait(w, STEP_US);
    }
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        node_kill(w, &w->nodes[i]);
    }
    truth_end_history(w);
    fake_fs_free(cast->forgetful->fs);
    cast->forgetful->fs = w->operator.image;
    w->operator.image = NULL;
    return true;
}

/* No protocol can save the writes if a quorum forms before any of its servers has heard of them. */
static void start_and_hear_holder(struct world *w, struct node *n, const struct node *holder)
{
    int64_t deadline_us = w->now_us + LIVENESS_BOUND_US;
    node_start(w, n);
    while (n->peer->zab.election.proposal.leader != holder->sid) {
        keep_waiting(w, deadline_us, "a vote for the server with the last copy");
    }
}

/* The port opens before syncLimit has passed, even on a clock that runs a fifth too fast. */
static void open_port_late(struct world *w, const struct cast *cast)
{
    int64_t closed_us = world_below(w, world_sync_limit_us(w) * 3 / 4);
    faults_close_port(w, cast->holder->index);
    faults_open_port_after(w, cast->holder->index, closed_us);
    node_start(w, cast->holder);
    for (int32_t i = 0; i < cast->laggard_count; i++) {
        start_and_hear_holder(w, cast->laggards[i], cast->holder);
    }
    node_start_after(w, cast->forgetful, world_below(w, closed_us + 1));
    world_wait(w, closed_us);
    world_saw(w, SEEN_LATE_PORT);
}

static void set_reachable(struct world *w, struct node *n, const struct node *holder, bool is_on)
{
    w->net.blocked[n->index][holder->index] = !is_on;
    w->net.blocked[holder->index][n->index] = !is_on;
    node_on_missing(w, n, holder->sid, !is_on);
}

/* Only the first laggard can reach the holder. The other two servers cannot resolve its name and
 * do not vote for it, so the holder gets no quorum. */
static void leave_one_witness(struct world *w, const struct cast *cast)
{
    struct node *others[] = { cast->laggards[1], cast->forgetful };
    node_start(w, cast->holder);
    start_and_hear_holder(w, cast->laggards[0], cast->holder);
    for (size_t i = 0; i < 2; i++) {
        node_start(w, others[i]);
        set_reachable(w, others[i], cast->holder, false);
    }
    world_wait(w, world_below(w, 2 * world_sync_limit_us(w)));
    for (size_t i = 0; i < 2; i++) {
        set_reachable(w, others[i], cast->holder, true);
    }
    world_saw(w, SEEN_ONE_WITNESS);
}

/* ledger_check looks for the writes when the run ends. */
static void play_last_copy(struct world *w)
{
    struct cast cast = { 0 };
    if (!leave_last_copy(w, &cast)) {
        return;
    }
    if (cast.laggard_count == 2 && world_chance(w, 2)) {
        leave_one_witness(w, &cast);
    } else {
        open_port_late(w, &cast);
    }
    stalls_await_leader(w);
}

void stalls_play(struct world *w)
{
    if (w->plan.story == STORY_CLOSED_PORT) {
        play_closed_port(w);
    } else if (w->plan.story == STORY_FAILING_LEADERS) {
        play_failing_leaders(w);
    } else {
        zk_assert(w->plan.story == STORY_LAST_COPY);
        play_last_copy(w);
    }
}
