/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_SHELL_WORKER_POOL_H
#define FUSEFS_SHELL_WORKER_POOL_H

/*
 * Which of the FUSE workers are on duty. The kernel wakes the worker that has waited longest, so with all of them waiting each
 * request finds another one, whose caches are cold, even if the last one would be back in a moment. So one serves alone for as
 * long as it keeps up, and the others rest.
 *
 *                 requests queue up, or the last one on duty goes away
 *      resting ------------------------------------------------------> on duty <-------> away, at what may take long
 *              <------------------------------------------------------
 *                 it has no request, and another one waits for the next
 */
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>

struct worker_pool {
    pthread_mutex_t lock; /* a leaf */
    int active;           /* by lock; who has been called is among them */
    int parked;           /* by lock */
    int linger;           /* by lock; requests until one may go off duty */
    sem_t call;           /* posted once for each that is called */
    atomic_int waiting;   /* those on duty that wait for a request */
};

void worker_pool_init(struct worker_pool *s);
/* Makes the calling thread a worker that is on duty. */
void worker_pool_join(struct worker_pool *s);

/* Notes that the calling worker begins or ceases to wait for a request. */
void worker_pool_note_waiting(struct worker_pool *s, bool is_waiting);
/* Takes the calling worker, which has no request, off duty if it is not needed. True: worker_pool_park has to follow. */
bool worker_pool_deactivate(struct worker_pool *s);
/* Returns when the worker has been called. This is a cancellation point. */
void worker_pool_park(struct worker_pool *s);
/* Takes in that requests queue up: calls one more worker, if one rests. */
void worker_pool_unpark(struct worker_pool *s);

/* Notes that the calling worker takes no request for a while, and calls another one if none is left on duty. For threads that are
 * no workers this and the next do nothing. */
void worker_pool_begin_blocking(struct worker_pool *s);
void worker_pool_end_blocking(struct worker_pool *s);

#endif
