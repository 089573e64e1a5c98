/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_WORKER_POOL_H
#define FUSEFS_RUNTIME_WORKER_POOL_H

/*
 * Decides which FUSE worker threads are active. Workers that wait for a request are woken in
 * rotation. With several of them, each request would therefore run on a thread with cold CPU
 * caches. To avoid that, a single worker serves all requests for as long as it keeps up. The other
 * workers are parked, which means that they sleep until they are needed.
 *
 * A parked worker becomes active when requests queue up, or when the last active worker blocks. An
 * active worker is parked when it is idle and another worker is already waiting for a request,
 * unless requests have queued up recently.
 */
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>

struct worker_pool {
    pthread_mutex_t lock; /* no other lock is taken while this lock is held */
    int active;           /* active workers, including any being unparked; protected by lock */
    int parked;           /* the number of parked workers; protected by lock */
    int linger;           /* requests left until a worker may be parked; protected by lock */
    sem_t call;           /* posted once for each worker that is unparked */
    atomic_int waiting;   /* the number of active workers that are waiting for a request */
};

void worker_pool_init(struct worker_pool *s);
/* Makes the calling thread an active worker. */
void worker_pool_join(struct worker_pool *s);

/* Records that the calling worker starts or stops waiting for a request. */
void worker_pool_note_waiting(struct worker_pool *s, bool is_waiting);
/* Deactivates the calling worker, which must be idle, if the pool does not need it. Returns true if
 * it did so, and the worker must then call worker_pool_park. */
bool worker_pool_deactivate(struct worker_pool *s);
/* Blocks until the worker is unparked. This is a cancellation point. */
void worker_pool_park(struct worker_pool *s);
/* Activates a parked worker, if there is one. */
void worker_pool_unpark(struct worker_pool *s);

/* worker_pool_begin_blocking records that the calling worker may block, and unparks another worker
 * if none is left active. worker_pool_end_blocking makes the caller active again. Both do nothing
 * on a thread that is not a worker. */
void worker_pool_begin_blocking(struct worker_pool *s);
void worker_pool_end_blocking(struct worker_pool *s);

#endif
