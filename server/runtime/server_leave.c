/* SPDX-License-Identifier: Apache-2.0 */
#include "server/runtime/server_parts.h"

#include "common/clock.h"
#include "common/log.h"

static const char module[] = "server";

/* What is waited for before the end: another leader, then answers to what clients have asked for. */
enum { YIELD_MS_MAX = 3000, ANSWER_MS_MAX = 1000 };

/* ---- what other threads and signal handlers ask for ------------------------------------------ */

void server_yield(struct server *s)
{
    atomic_store(&s->leave.yield_wanted, true);
    loop_wake(&s->loop);
}

void server_stop(struct server *s)
{
    atomic_store(&s->leave.stop_wanted, true);
    loop_wake(&s->loop);
}

/* ---- on the loop ----------------------------------------------------------------------------- */

/* Firing starts a turn, which is all it is for. */
static void on_deadline(void *arg)
{
    (void)arg;
}

static bool leads_others(const struct server *s)
{
    const struct zab *z = &s->peer->zab;
    return z->role == STATE_LEADING && z->is_serving && !z->ensemble.is_alone &&
           z->ensemble.active->voter_count > 1;
}

static void yield(struct server *s, bool leaves)
{
    if (leads_others(s)) {
        struct zab_event ev = { .type = ZAB_ON_YIELD, .leaves = leaves };
        struct peer_event step = { .type = PEER_ZAB, .zab = &ev };
        log_info(module, "handing the lead over");
        server_step(s, &step);
    }
}

static void enter(struct server *s, enum leave_phase phase, int64_t wait_ms)
{
    s->leave.phase = phase;
    s->leave.timer.fn = on_deadline;
    s->leave.deadline_ms = clock_now_ms() + wait_ms;
    loop_timer_set(&s->loop, &s->leave.timer, s->leave.deadline_ms);
}

static bool is_late(const struct server *s)
{
    return clock_now_ms() >= s->leave.deadline_ms;
}

/* Nothing more is read: what is in process gets its answer. */
static void stop_reading(struct server *s)
{
    enter(s, LEAVE_ANSWERING, ANSWER_MS_MAX);
    for (size_t i = 0; i < s->peer->clients.used; i++) {
        for (struct hlink *l = s->peer->clients.buckets[i]; l; l = l->next) {
            server_pause_client(s, list_entry(l, struct client, by_id));
        }
    }
}

static void begin(struct server *s)
{
    if (leads_others(s)) {
        yield(s, true);
        enter(s, LEAVE_YIELDING, YIELD_MS_MAX);
    } else {
        stop_reading(s);
    }
}

/* Another server leads, this one serves its clients as a follower, and is not needed as that; or there is an
 * election. */
static bool has_yielded(const struct server *s)
{
    const struct zab *z = &s->peer->zab;
    return z->role == STATE_LOOKING ||
           (z->role != STATE_LEADING && !handover_is_holding(z) && !z->handover.is_leaving);
}

void server_leave_turn(struct server *s)
{
    if (atomic_exchange(&s->leave.yield_wanted, false)) {
        yield(s, false);
    }
    if (s->leave.phase == LEAVE_NOT && atomic_load(&s->leave.stop_wanted)) {
        begin(s);
    }
    if (s->leave.phase == LEAVE_YIELDING && handover_waits_for_learners(&s->peer->zab)) {
        enter(s, LEAVE_YIELDING, YIELD_MS_MAX); /* the time counts from the end of that */
    } else if (s->leave.phase == LEAVE_YIELDING && (has_yielded(s) || is_late(s))) {
        stop_reading(s);
    }
    if (s->leave.phase == LEAVE_ANSWERING && (peer_is_quiet(s->peer) || is_late(s))) {
        loop_stop(&s->loop);
    }
}

void server_leave_fini(struct server *s)
{
    loop_timer_cancel(&s->loop, &s->leave.timer);
}
