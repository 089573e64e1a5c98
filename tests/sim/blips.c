/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/blips.h"

#include <inttypes.h>

#include "tests/sim/node_parts.h"
#include "tests/sim/stalls.h"
#include "tests/sim/world.h"

enum {
    SWEEP_STEPS = 8,
    LONGEST_US = 2000000, /* of a disturbance */
    STEP_US = 10000,
    LAN_ELECTION_US = 500000,    /* which includes the wait for a better vote, and slow log syncs */
    COSTLY_US = 400000,          /* what distance and disks must add to make an election costly */
    STALLED_WINNER_US = 1500000, /* P3: ten beats, which are counted coarsely */
    WATCH_US = 1500000,          /* for which the servers must go on serving after the bound */
    HUNG_SYNC_US = 4000000,
    SERIES = 14, /* Without E17, the pause of ZAB-12 exceeds the bound after 11 elections. */
};

/* Returns what the distance and the disks add to an election and to a member's return. */
static int64_t surcharge_us(const struct world *w)
{
    return 12 * w->nodes[0].data_dir_sync_us + 8 * 2 * w->net.distance_us;
}

static int64_t election_us(const struct world *w)
{
    return LAN_ELECTION_US + surcharge_us(w);
}

/* Returns a server that does not serve in the latest epoch, or NULL. It overlooks `excused`. */
static const struct node *find_outsider(const struct world *w, const struct node *excused)
{
    const struct node *end = w->nodes + w->plan.server_count;
    int64_t epoch = 0;
    for (const struct node *n = w->nodes; n < end; n++) {
        epoch = n->peer->zab.current_epoch > epoch ? n->peer->zab.current_epoch : epoch;
    }
    for (const struct node *n = w->nodes; n < end; n++) {
        if (n != excused && (!n->peer->is_serving || n->peer->zab.current_epoch != epoch)) {
            return n;
        }
    }
    return NULL;
}

/* Call it when a disturbance ends. All servers must serve within bound_us of that moment, or of
 * TCP's last retransmission, and must then go on serving. */
static void check_outage(struct world *w, int64_t bound_us, const struct node *excused)
{
    int64_t since_us = w->net.blip.resent_us > w->now_us ? w->net.blip.resent_us : w->now_us;
    world_wait(w, since_us + bound_us - w->now_us);
    for (int64_t until_us = w->now_us + WATCH_US; w->now_us < until_us; world_wait(w, STEP_US)) {
        const struct node *n = find_outsider(w, excused);
        if (n) {
            sim_fail(w, "server %d does not serve %" PRId64 " ms after a disturbance", n->index + 1,
                     (w->now_us - since_us) / 1000);
        }
    }
}

/* Waits until the last alarm no longer raises the patience. Users would only make that expensive. */
static void calm_down(struct world *w)
{
    bool were_asleep = w->are_users_asleep;
    w->are_users_asleep = true;
    world_wait(w, world_sync_limit_us(w));
    w->are_users_asleep = were_asleep;
    world_wait(w, 1000000 + world_below(w, 500000));
}

static void pause_for(struct world *w, struct node *n, int64_t us)
{
    node_pause(w, n);
    world_wait(w, us);
    node_resume(w, n);
}

static void blip_for(struct world *w, uint64_t servers, int64_t us)
{
    world_note(w, NOBODY, "blip", (int64_t)servers, us / 1000);
    w->net.blip = (struct blip){ .servers = servers,
                                 .until_us = w->now_us + us,
                                 .backs_off = world_chance(w, 2) };
    world_wait(w, us);
}

static void disturb(struct world *w, int64_t us)
{
    struct node *leader = stalls_await_leader(w);
    int64_t epoch = leader->peer->zab.current_epoch;
    bool is_pause = world_chance(w, 3);
    if (is_pause) {
        pause_for(w, leader, us);
    } else if (world_chance(w, 3)) {
        blip_for(w, 1 + (uint64_t)world_below(w, (1 << w->plan.server_count) - 1), us);
    } else {
        blip_for(w, 1u << leader->index, us);
    }
    check_outage(w, election_us(w), NULL);
    bool has_elected = leader->peer->zab.current_epoch != epoch;
    if (is_pause && surcharge_us(w) >= COSTLY_US) {
        if (has_elected) {
            sim_fail(w, "a pause of %" PRId64 " ms has caused a costly election", us / 1000);
        }
        world_saw(w, SEEN_BLIP_WAITED_OUT);
    } else if (has_elected) {
        world_saw(w, SEEN_BLIP_ELECTION);
        calm_down(w);
    }
}

/* Short blips get more of the steps, because TCP resends them just as the patience ends. */
static void sweep(struct world *w)
{
    for (int64_t step = 0; step < SWEEP_STEPS; step++) {
        int64_t place = step * 1000 + world_below(w, 1000);
        disturb(w, 100000 + (LONGEST_US - 100000) * place * place /
                                (SWEEP_STEPS * SWEEP_STEPS * 1000000));
    }
}

/* Among equal histories, the follower with the highest sid wins. */
static void hang_winner(struct world *w)
{
    struct node *leader = stalls_await_leader(w);
    struct node *last = &w->nodes[w->plan.server_count - 1];
    struct node *winner = leader == last ? last - 1 : last;
    winner->data_dir_sync_us = HUNG_SYNC_US;
    pause_for(w, leader, 800000 + world_below(w, LONGEST_US - 800000));
    check_outage(w, STALLED_WINNER_US + 2 * election_us(w), winner);
    world_saw(w, SEEN_WINNER_HUNG);
    winner->data_dir_sync_us = 0;
    stalls_await_leader(w);
}

/* The same member leads for a long time and follows only briefly, again and again. */
static void elect_again_and_again(struct world *w)
{
    w->are_users_asleep = true;
    for (int i = 0; i < SERIES; i++) {
        node_zab_turn(w, stalls_await_leader(w), (struct zab_event){ .type = ZAB_ON_YIELD });
        check_outage(w, election_us(w), NULL);
        pause_for(w, stalls_await_leader(w), 1000000);
        check_outage(w, election_us(w), NULL);
        calm_down(w);
    }
}

static void draw_surroundings(struct world *w)
{
    int64_t sync_us = world_chance(w, 2) ? world_below(w, world_chance(w, 2) ? 30000 : 200000) : 0;
    w->net.distance_us =
        world_chance(w, 2) ? world_below(w, world_chance(w, 2) ? 20000 : 75000) : 0;
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        w->nodes[i].data_dir_sync_us = sync_us;
    }
}

void blips_play(struct world *w)
{
    static void (*const plays[])(struct world *) = {
        hang_winner, elect_again_and_again, sweep, sweep, sweep, sweep, sweep, sweep,
    };
    void (*play)(struct world *) = plays[world_below(w, sizeof(plays) / sizeof(plays[0]))];
    if (play == sweep) {
        draw_surroundings(w);
    }
    w->are_users_asleep = world_chance(w, 2);
    stalls_await_leader(w);
    calm_down(w);
    play(w);
    w->are_users_asleep = false;
    w->net.distance_us = 0;
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        w->nodes[i].data_dir_sync_us = 0;
    }
}
