/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/worker_pool.h"

/* After requests have queued up, no worker is put to sleep (parked) during the next LINGER
 * requests. Another backlog is likely, and waking a worker takes time. */
enum { LINGER = 32 };

static __thread bool is_worker;

void worker_pool_init(struct worker_pool *s)
{
    *s = (struct worker_pool){ .lock = PTHREAD_MUTEX_INITIALIZER };
    sem_init(&s->call, 0, 0);
}

void worker_pool_join(struct worker_pool *s)
{
    is_worker = true;
    worker_pool_end_blocking(s);
}

void worker_pool_note_waiting(struct worker_pool *s, bool is_waiting)
{
    atomic_fetch_add(&s->waiting, is_waiting ? 1 : -1);
}

bool worker_pool_deactivate(struct worker_pool *s)
{
    if (atomic_load(&s->waiting) == 0) {
        return false;
    }
    pthread_mutex_lock(&s->lock);
    s->linger -= s->linger > 0;
    /* Check `active` too, because the worker that was waiting may since have received a request and
     * blocked. */
    bool is_spare = s->linger == 0 && s->active > 1;
    s->active -= is_spare;
    s->parked += is_spare;
    pthread_mutex_unlock(&s->lock);
    return is_spare;
}

void worker_pool_park(struct worker_pool *s)
{
    while (sem_wait(&s->call) != 0) {
    }
}

static void call_locked(struct worker_pool *s)
{
    if (s->parked > 0) {
        s->parked--;
        s->active++;
        sem_post(&s->call);
    }
}

void worker_pool_unpark(struct worker_pool *s)
{
    pthread_mutex_lock(&s->lock);
    s->linger = LINGER;
    call_locked(s);
    pthread_mutex_unlock(&s->lock);
}

void worker_pool_begin_blocking(struct worker_pool *s)
{
    if (!is_worker) {
        return;
    }
    pthread_mutex_lock(&s->lock);
    if (--s->active == 0) {
        call_locked(s);
    }
    pthread_mutex_unlock(&s->lock);
}

void worker_pool_end_blocking(struct worker_pool *s)
{
    if (!is_worker) {
        return;
    }
    pthread_mutex_lock(&s->lock);
    s->active++;
    pthread_mutex_unlock(&s->lock);
}
