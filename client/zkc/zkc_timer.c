/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_timer.h"

#include <stdlib.h>

#include "common/clock.h"
#include "common/xalloc.h"

static bool is_before(const struct zkc_timer *a, const struct zkc_timer *b)
{
    return a->due_ms < b->due_ms || (a->due_ms == b->due_ms && a->sequence < b->sequence);
}

static void insert_locked(struct zkc *z, const struct zkc_timer *timer)
{
    if (z->timer_count == z->timer_cap) {
        z->timer_cap = 2 * z->timer_cap + 1;
        z->timers = xrealloc(z->timers, z->timer_cap * sizeof(*z->timers));
    }
    size_t at = z->timer_count++;
    while (at > 0 && is_before(timer, &z->timers[(at - 1) / 2])) {
        z->timers[at] = z->timers[(at - 1) / 2];
        at = (at - 1) / 2;
    }
    z->timers[at] = *timer;
}

void zkc_after(struct zkc *z, int delay_ms, zkc_after_fn fn, void *arg)
{
    pthread_mutex_lock(&z->lock);
    bool is_open = !z->stopping;
    if (is_open) {
        const struct zkc_timer timer = { clock_now_ms() + delay_ms, z->timers_started++, fn, arg };
        insert_locked(z, &timer);
        pthread_cond_signal(&z->wake);
    }
    pthread_mutex_unlock(&z->lock);
    if (!is_open) {
        fn(arg, false);
    }
}

bool zkc_timer_take_locked(struct zkc *z, int64_t now_ms, struct zkc_timer *out)
{
    if (z->timer_count == 0 || z->timers[0].due_ms > now_ms) {
        return false;
    }
    *out = z->timers[0];
    const struct zkc_timer last = z->timers[--z->timer_count];
    size_t at = 0;
    for (size_t child = 1; child < z->timer_count; child = 2 * at + 1) {
        if (child + 1 < z->timer_count && is_before(&z->timers[child + 1], &z->timers[child])) {
            child++;
        }
        if (!is_before(&z->timers[child], &last)) {
            break;
        }
        z->timers[at] = z->timers[child];
        at = child;
    }
    z->timers[at] = last;
    return true;
}

int64_t zkc_timer_until_next_locked(const struct zkc *z, int64_t now_ms, int64_t max_ms)
{
    if (z->timer_count > 0 && z->timers[0].due_ms - now_ms < max_ms) {
        max_ms = z->timers[0].due_ms - now_ms;
    }
    return max_ms > 1 ? max_ms : 1;
}
