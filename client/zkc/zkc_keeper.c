/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_keeper.h"

#include <stdlib.h>

#include "common/clock.h"
#include "common/hosts.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "client/base/errno_map.h"
#include "client/zkc/zkc_call.h"
#include "client/zkc/zkc_session.h"
#include "client/zkc/zkc_timer.h"

/* How often the keeper looks at deadlines while there are any. */
enum { KEEPER_PERIOD_MS = 50, KEEPER_IDLE_MS = 1000, REOPEN_DELAY_MS = 500 };

void zkc_sleep_locked(struct zkc *z, int ms)
{
    struct timespec until = clock_deadline(ms);
    pthread_cond_timedwait(&z->wake, &z->lock, &until);
}

/* Takes a batch of calls whose deadline has passed: parked ones go to out, the others to overdue. */
static void collect_late_locked(struct zkc *z, int64_t now_ms, struct list *out)
{
    for (int i = 0; i < ZKC_BATCH && !list_is_empty(&z->timed); i++) {
        struct zkc_call *call = list_entry(z->timed.next, struct zkc_call, timed_link);
        if (call->deadline_ms > now_ms) {
            return;
        }
        if (call->is_parked) {
            zkc_call_remove_locked(z, call);
            list_push_back(out, &call->link);
        } else {
            list_push_back(&z->overdue, list_take_front(&z->timed));
        }
    }
}

static bool has_late_locked(const struct zkc *z, int64_t now_ms)
{
    return !list_is_empty(&z->timed) &&
           list_entry(z->timed.next, struct zkc_call, timed_link)->deadline_ms <= now_ms;
}

/* How long the keeper has nothing to do: a timer ends it to the millisecond. */
static int idle_ms_locked(const struct zkc *z, int64_t now_ms)
{
    int idle_ms = zkc_wait_ms(z) / 10 < KEEPER_IDLE_MS ? zkc_wait_ms(z) / 10 : KEEPER_IDLE_MS;
    if (z->parked_count > 0 || !z->connected || z->reopen) {
        idle_ms = KEEPER_PERIOD_MS;
    }
    return (int)zkc_timer_until_next_locked(z, now_ms, idle_ms);
}

/* A call that the library has cannot be taken back: its answer is given now, and what comes of it later
 * goes nowhere. Returns what is to be answered, NULL if nothing is late. */
struct late_answer {
    struct late_answer *next;
    zkc_done_fn done;
    void *arg;
};

static struct late_answer *abandon_late_locked(struct zkc *z, int64_t now_ms)
{
    struct late_answer *first = NULL;
    struct late_answer **last = &first;
    if (now_ms - z->answered_ms < zkc_wait_ms(z)) {
        return NULL; /* answers come in the order of the calls: each has its turn */
    }
    for (int i = 0; i < ZKC_BATCH && !list_is_empty(&z->overdue); i++) {
        struct zkc_call *call = list_entry(z->overdue.next, struct zkc_call, timed_link);
        struct late_answer *late = xcalloc(1, sizeof(*late));
        late->done = call->done;
        late->arg = call->arg;
        *last = late;
        last = &late->next;
        call->done = NULL;
        zkc_call_remove_locked(z, call);
        list_push_back(&z->abandoned, &call->link);
    }
    return first;
}

static void give_late_answers(struct late_answer *late)
{
    while (late) {
        struct late_answer *next = late->next;
        struct zkc_result result = { .rc = ZOPERATIONTIMEOUT };
        late->done(late->arg, &result);
        free(late);
        late = next;
    }
}

/* Whether the session may have ended by now. The library notices silence after two thirds of the timeout
 * that the server counts from the last word it had of us, so a third is left once the connection is lost. */
static bool check_doubtful_locked(struct zkc *z, int64_t now_ms)
{
    int left_ms = z->timeout_ms / 3 - 2 * KEEPER_PERIOD_MS;
    if (z->connected || z->doubtful || z->connections == 0 || now_ms - z->lost_ms < left_ms) {
        return false;
    }
    z->doubtful = true;
    z->trial.is_redialing = false;
    return true;
}

/* Whether the mount has just gone offline. */
static bool check_offline_locked(struct zkc *z, int64_t now_ms)
{
    if (z->connected || z->offline || now_ms - z->lost_ms < z->options->session_timeout_ms) {
        return false;
    }
    z->offline = true;
    return true;
}

void *zkc_keeper_main(void *arg)
{
    struct zkc *z = arg;
    int64_t reopened_ms = 0;
    pthread_mutex_lock(&z->lock);
    while (!z->stopping) {
        int64_t now_ms = clock_now_ms();
        bool reopen = z->reopen && now_ms - reopened_ms >= REOPEN_DELAY_MS;
        bool is_in_doubt = check_doubtful_locked(z, now_ms);
        bool went_offline = check_offline_locked(z, now_ms);
        struct list late;
        list_init(&late);
        collect_late_locked(z, now_ms, &late);
        struct list withdrawn;
        list_init(&withdrawn);
        list_move_all(&z->withdrawn, &withdrawn);
        struct late_answer *abandoned = abandon_late_locked(z, now_ms);
        struct zkc_timer timer;
        bool is_timer_due = zkc_timer_take_locked(z, now_ms, &timer);
        bool has_calls = abandoned || !list_is_empty(&late) || !list_is_empty(&withdrawn) ||
                         is_timer_due || has_late_locked(z, now_ms);
        if (reopen || is_in_doubt || went_offline || has_calls) {
            z->reopen = z->reopen && !reopen;
            pthread_mutex_unlock(&z->lock);
            zkc_call_fail_all(&late, ZOPERATIONTIMEOUT);
            zkc_call_fail_all(&withdrawn, ZKC_WITHDRAWN);
            give_late_answers(abandoned);
            if (is_timer_due) {
                timer.fn(timer.arg, true);
            }
            if (is_in_doubt) {
                z->callbacks.on_state(z->callbacks.owner, ZKC_DOUBTFUL);
            }
            if (went_offline) {
                char *hosts = hosts_print(z->options->hosts);
                log_warn("zkc",
                         "no server reachable for a whole session timeout; the mount is offline "
                         "hosts=%s",
                         hosts);
                free(hosts);
                z->callbacks.on_state(z->callbacks.owner, ZKC_WENT_OFFLINE);
            }
            if (reopen) {
                reopened_ms = now_ms;
                zkc_session_reopen(z);
            }
            pthread_mutex_lock(&z->lock);
            continue;
        }
        zkc_sleep_locked(z, idle_ms_locked(z, now_ms));
    }
    pthread_mutex_unlock(&z->lock);
    return NULL;
}
