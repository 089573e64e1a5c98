/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/shell/shift.h"

/* Requests behind a queue for which nobody goes off duty: the next queue is likely then, and to be called takes time. */
enum { LINGER = 32 };

static __thread bool is_worker;

void shift_init(struct shift *s)
{
    *s = (struct shift){ .lock = PTHREAD_MUTEX_INITIALIZER };
    sem_init(&s->call, 0, 0);
}

void shift_join(struct shift *s)
{
    is_worker = true;
    shift_come_back(s);
}

void shift_note_waiting(struct shift *s, bool is_waiting)
{
    atomic_fetch_add(&s->waiting, is_waiting ? 1 : -1);
}

bool shift_go_off(struct shift *s)
{
    if (atomic_load(&s->waiting) == 0) {
        return false;
    }
    pthread_mutex_lock(&s->lock);
    s->linger -= s->linger > 0;
    /* The other one may have got a request and gone away since. */
    bool is_spare = s->linger == 0 && s->on_duty > 1;
    s->on_duty -= is_spare;
    s->resting += is_spare;
    pthread_mutex_unlock(&s->lock);
    return is_spare;
}

void shift_rest(struct shift *s)
{
    while (sem_wait(&s->call) != 0) {
    }
}

static void call_locked(struct shift *s)
{
    if (s->resting > 0) {
        s->resting--;
        s->on_duty++;
        sem_post(&s->call);
    }
}

void shift_call(struct shift *s)
{
    pthread_mutex_lock(&s->lock);
    s->linger = LINGER;
    call_locked(s);
    pthread_mutex_unlock(&s->lock);
}

void shift_go_away(struct shift *s)
{
    if (!is_worker) {
        return;
    }
    pthread_mutex_lock(&s->lock);
    if (--s->on_duty == 0) {
        call_locked(s);
    }
    pthread_mutex_unlock(&s->lock);
}

void shift_come_back(struct shift *s)
{
    if (!is_worker) {
        return;
    }
    pthread_mutex_lock(&s->lock);
    s->on_duty++;
    pthread_mutex_unlock(&s->lock);
}
