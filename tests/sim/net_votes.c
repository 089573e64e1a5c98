/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/net.h"

#include "tests/sim/world.h"

enum { VOTE_REDIAL_US = 300000 };

static bool has_election_port(const struct node *n)
{
    return n->is_up && !n->has_no_lines;
}

static bool can_talk(const struct world *w, int32_t a, int32_t b)
{
    return has_election_port(&w->nodes[a]) && has_election_port(&w->nodes[b]) &&
           net_is_open(w, a, b);
}

void net_break_votes(struct world *w, int32_t a, int32_t b)
{
    w->net.is_connected[a][b] = w->net.is_connected[b][a] = false;
    w->net.generation[a][b]++;
    w->net.generation[b][a]++;
    w->net.lanes[a][b].last_at_us = w->net.lanes[b][a].last_at_us = 0;
}

static void vote_event(struct world *w, const struct event *ev)
{
    int32_t from = (int32_t)ev->a;
    if ((uint64_t)ev->b != w->net.generation[from][ev->node]) {
        return; /* lost with its connection */
    }
    if (w->net.blocked[from][ev->node]) {
        net_break_votes(w, from, ev->node);
        return;
    }
    int64_t clogged_us = w->net.clogged_until_us[from][ev->node] - w->now_us;
    if (clogged_us > 0) {
        struct event *later = world_plan_event(w, clogged_us, ev->node, vote_event);
        later->a = ev->a;
        later->b = ev->b;
        buf_append(&later->bytes, buf_head(&ev->bytes), buf_readable(&ev->bytes));
        return;
    }
    node_on_vote(w, &w->nodes[ev->node], w->nodes[from].sid, &ev->bytes);
}

static void send_lane(struct world *w, int32_t from, int32_t to)
{
    struct lane *lane = &w->net.lanes[from][to];
    lane->last_at_us = net_arrival_us(w, from, to, lane->last_at_us);
    lane->is_unsent = false;
    struct event *ev = world_plan_event(w, lane->last_at_us - w->now_us, to, vote_event);
    ev->a = from;
    ev->b = (int64_t)w->net.generation[from][to];
    buf_append(&ev->bytes, buf_head(&lane->last), buf_readable(&lane->last));
}

static void missing_event(struct world *w, const struct event *ev)
{
    node_on_missing(w, &w->nodes[ev->node], w->nodes[ev->a].sid, true);
}

static void found_event(struct world *w, const struct event *ev)
{
    node_on_missing(w, &w->nodes[ev->node], w->nodes[ev->a].sid, false);
}

/* The one with the larger sid has dialled. Its name may take longer than an election to resolve. */
static void seek(struct world *w, int32_t who, int32_t whom)
{
    bool is_slow = w->is_hostile && world_chance(w, 8);
    int64_t us = is_slow ? world_below(w, 1000000) : net_latency_us(w);
    if (is_slow) {
        world_saw(w, SEEN_MISSING);
    }
    world_plan_event(w, 0, who, missing_event)->a = whom;
    world_plan_event(w, us, who, found_event)->a = whom;
}

static void dial_votes_event(struct world *w, const struct event *ev)
{
    int32_t from = ev->node;
    int32_t to = (int32_t)ev->a;
    struct net *net = &w->net;
    if (net->is_connected[from][to]) {
        return;
    }
    if (!can_talk(w, from, to)) {
        if (net->lanes[from][to].is_unsent) {
            world_plan_event(w, VOTE_REDIAL_US, from, dial_votes_event)->a = to;
        }
        return;
    }
    net_break_votes(w, from, to);
    net->is_connected[from][to] = net->is_connected[to][from] = true;
    seek(w, from < to ? from : to, from < to ? to : from);
    /* Also what was sent before, which may be out of date. */
    if (net->lanes[from][to].has_last) {
        send_lane(w, from, to);
    }
    if (net->lanes[to][from].has_last) {
        send_lane(w, to, from);
    }
}

void net_vote(struct world *w, int32_t from, int32_t to, const void *data, size_t len)
{
    struct lane *lane = &w->net.lanes[from][to];
    buf_reset(&lane->last);
    buf_append(&lane->last, data, len);
    lane->has_last = true;
    if (w->net.is_connected[from][to]) {
        send_lane(w, from, to);
    } else {
        lane->is_unsent = true;
        world_plan_event(w, net_latency_us(w), from, dial_votes_event)->a = to;
    }
}
