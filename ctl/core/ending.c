/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/core/ending.h"

#include <signal.h>

#include "common/assert.h"

static int64_t after(int64_t now_ms, int64_t duration_ms)
{
    return duration_ms == INT64_MAX ? INT64_MAX : now_ms + duration_ms;
}

void ending_init(struct ending *e, const struct ending_rules *rules, const struct lease *lease,
                 int64_t now_ms)
{
    *e = (struct ending){ .rules = *rules,
                          .lease = { .terminate_ms = INT64_MAX, .kill_ms = INT64_MAX },
                          .deadline_ms = after(now_ms, rules->timeout_ms) };
    if (lease) {
        e->lease = *lease;
    }
    zk_assert(e->lease.phase == LEASE_HELD);
}

void ending_begin(struct ending *e, enum ending_cause cause, int64_t now_ms)
{
    zk_assert(cause != ENDING_NO_CAUSE);
    if (e->cause != ENDING_NO_CAUSE) {
        return;
    }
    e->cause = cause;
    e->deadline_ms = INT64_MAX;
    lease_surrender(&e->lease);
    if (after(now_ms, e->rules.grace_ms) < e->lease.kill_ms) {
        e->lease.kill_ms = now_ms + e->rules.grace_ms;
    }
}

static enum ending_cause find_cause(const struct ending *e, enum ending_state state, int64_t now_ms)
{
    if (state == ENDING_STOPPED) {
        return ENDING_BY_STOP;
    }
    if (now_ms >= e->deadline_ms) {
        return e->is_lingering ? ENDING_BY_LINGER : ENDING_BY_TIMEOUT;
    }
    return now_ms >= lease_deadline(&e->lease) ? ENDING_BY_LEASE : ENDING_NO_CAUSE;
}

enum ending_action ending_step(struct ending *e, enum ending_state state, int64_t now_ms)
{
    if (state == ENDING_GONE) {
        return ENDING_FINISH;
    }
    if (e->cause == ENDING_NO_CAUSE && state == ENDING_EXITED && !e->is_lingering) {
        if (!e->rules.ends_leftovers) {
            return ENDING_FINISH;
        }
        e->is_lingering = true;
        e->deadline_ms = after(now_ms, e->rules.linger_ms);
    }
    enum ending_cause cause = find_cause(e, state, now_ms);
    if (cause != ENDING_NO_CAUSE) {
        ending_begin(e, cause, now_ms);
    }
    int due = lease_step(&e->lease, now_ms);
    zk_assert(!due || e->cause != ENDING_NO_CAUSE);
    if (due == SIGKILL) {
        e->deadline_ms = after(now_ms, e->rules.patience_ms);
        return ENDING_KILL;
    }
    if (due == SIGTERM) {
        return ENDING_TERMINATE;
    }
    return now_ms >= e->deadline_ms ? ENDING_FINISH : ENDING_WAIT;
}

int64_t ending_deadline(const struct ending *e)
{
    int64_t lease_ms = lease_deadline(&e->lease);
    return lease_ms < e->deadline_ms ? lease_ms : e->deadline_ms;
}
