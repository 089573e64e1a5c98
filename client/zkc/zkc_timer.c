/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_timer.h"

#include <stdlib.h>

#include "common/clock.h"
#include "common/xalloc.h"

struct zkc_timer {
    struct list link; /* in zkc->timers */
    int64_t due_ms;   /* monotonic */
    zkc_after_fn fn;
    void *arg;
};

void zkc_after(struct zkc *z, int delay_ms, zkc_after_fn fn, void *arg)
{
    pthread_mutex_lock(&z->lock);
    bool is_open = !z->stopping;
    if (is_open) {
        struct zkc_timer *timer = xcalloc(1, sizeof(*timer));
        timer->due_ms = clock_now_ms() + delay_ms;
        timer->fn = fn;
        timer->arg = arg;
        list_push_back(&z->timers, &timer->link);
        pthread_cond_signal(&z->wake);
    }
    pthread_mutex_unlock(&z->lock);
    if (!is_open) {
        fn(arg, false);
    }
}

void zkc_timer_collect_locked(struct zkc *z, int64_t now_ms, struct list *out)
{
    list_for_each_safe (l, next, &z->timers) {
        if (list_entry(l, struct zkc_timer, link)->due_ms <= now_ms) {
            list_remove(l);
            list_push_back(out, l);
        }
    }
}

void zkc_timer_end_all(struct list *timers, bool is_due)
{
    for (struct list *l = list_pop_front(timers); l; l = list_pop_front(timers)) {
        struct zkc_timer *timer = list_entry(l, struct zkc_timer, link);
        timer->fn(timer->arg, is_due);
        free(timer);
    }
}

int64_t zkc_timer_until_next_locked(const struct zkc *z, int64_t now_ms, int64_t max_ms)
{
    list_for_each (l, &z->timers) {
        int64_t left_ms = list_entry(l, struct zkc_timer, link)->due_ms - now_ms;
        max_ms = left_ms < max_ms ? left_ms : max_ms;
    }
    return max_ms > 1 ? max_ms : 1;
}
