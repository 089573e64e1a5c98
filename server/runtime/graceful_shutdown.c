/* SPDX-License-Identifier: Apache-2.0 */
#include "server/runtime/graceful_shutdown.h"

#include "common/clock.h"
#include "common/log.h"

static const char module[] = "server";

/* What is waited for before the end: another leader, then answers to what clients have asked for. */
enum { YIELD_MS_MAX = 3000, DRAIN_MS_MAX = 1000 };

/* ---- what other threads and signal handlers ask for ------------------------------------------ */

void shutdown_request_yield(struct graceful_shutdown *s)
{
    atomic_store(&s->yield_wanted, true);
    loop_wake(&s->rt->loop);
}

void shutdown_request_stop(struct graceful_shutdown *s)
{
    atomic_store(&s->stop_wanted, true);
    loop_wake(&s->rt->loop);
}

/* ---- on the loop ----------------------------------------------------------------------------- */

/* Firing starts a turn, which is all it is for. */
static void on_deadline(void *arg)
{
    (void)arg;
}

static bool leads_others(const struct graceful_shutdown *s)
{
    const struct zab *z = &s->rt->peer->zab;
    return z->role == STATE_LEADING && z->is_serving && !z->ensemble.is_alone &&
           z->ensemble.active->voter_count > 1;
}

static void yield(struct graceful_shutdown *s, bool leaves)
{
    if (leads_others(s)) {
        struct zab_event ev = { .type = ZAB_ON_YIELD, .leaves = leaves };
        log_info(module, "handing the lead over");
        runtime_step_zab(s->rt, &ev);
    }
}

static void enter(struct graceful_shutdown *s, enum shutdown_phase phase, int64_t wait_ms)
{
    s->phase = phase;
    s->timer.fn = on_deadline;
    s->deadline_ms = clock_now_ms() + wait_ms;
    loop_timer_set(&s->rt->loop, &s->timer, s->deadline_ms);
}

static bool is_late(const struct graceful_shutdown *s)
{
    return clock_now_ms() >= s->deadline_ms;
}

/* Nothing more is read: what is in process gets its answer. */
static void stop_reading(struct graceful_shutdown *s)
{
    enter(s, SHUTDOWN_DRAINING, DRAIN_MS_MAX);
    client_limits_drain(s->limits);
}

static void begin(struct graceful_shutdown *s)
{
    if (leads_others(s)) {
        yield(s, true);
        enter(s, SHUTDOWN_YIELDING, YIELD_MS_MAX);
    } else {
        stop_reading(s);
    }
}

/* Another server leads, this one serves its clients as a follower, and is not needed as that; or there is an
 * election. */
static bool has_yielded(const struct graceful_shutdown *s)
{
    const struct zab *z = &s->rt->peer->zab;
    return z->role == STATE_LOOKING ||
           (z->role != STATE_LEADING && !handover_is_holding(z) && !z->handover.is_leaving);
}

void shutdown_turn(struct graceful_shutdown *s)
{
    if (atomic_exchange(&s->yield_wanted, false)) {
        yield(s, false);
    }
    if (s->phase == SHUTDOWN_NONE && atomic_load(&s->stop_wanted)) {
        begin(s);
    }
    if (s->phase == SHUTDOWN_YIELDING && handover_waits_for_learners(&s->rt->peer->zab)) {
        enter(s, SHUTDOWN_YIELDING, YIELD_MS_MAX); /* the time counts from the end of that */
    } else if (s->phase == SHUTDOWN_YIELDING && (has_yielded(s) || is_late(s))) {
        stop_reading(s);
    }
    if (s->phase == SHUTDOWN_DRAINING && (peer_is_quiet(s->rt->peer) || is_late(s))) {
        loop_stop(&s->rt->loop);
    }
}

void shutdown_fini(struct graceful_shutdown *s)
{
    loop_timer_cancel(&s->rt->loop, &s->timer);
}
