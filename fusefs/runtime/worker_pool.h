/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_WORKER_POOL_H
#define FUSEFS_RUNTIME_WORKER_POOL_H

/*
 * Decides which FUSE workers are active. Waiting workers are woken in turn, so each request would find one with cold CPU
 * caches. So one worker serves alone while it keeps up, and the others are parked.
 *
 *                requests queue up, or the last active worker blocks
 *      parked ------------------------------------------------------> active <-------> blocking
 *             <------------------------------------------------------
 *                it is idle, and another one waits for the next request
 */
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>

struct worker_pool {
    pthread_mutex_t lock; /* a leaf */
    int active;           /* by lock; includes those being unparked */
    int parked;           /* by lock */
    int linger;           /* by lock; requests until one may be parked */
    sem_t call;           /* posted once per unpark */
    atomic_int waiting;   /* active workers that wait for a request */
};

void worker_pool_init(struct worker_pool *s);
/* Makes the calling thread an active worker. */
void worker_pool_join(struct worker_pool *s);

/* Notes that the calling worker begins or ceases to wait for a request. */
void worker_pool_note_waiting(struct worker_pool *s, bool is_waiting);
/* Deactivates the calling worker, which is idle, if it is not needed. True: worker_pool_park has to follow. */
bool worker_pool_deactivate(struct worker_pool *s);
/* Blocks until the worker is unparked. This is a cancellation point. */
void worker_pool_park(struct worker_pool *s);
/* Activates a parked worker, if there is one. */
void worker_pool_unpark(struct worker_pool *s);

/* Records that the calling worker may block, and unparks another if none is left active. On other threads, this and the next
 * do nothing. */
void worker_pool_begin_blocking(struct worker_pool *s);
void worker_pool_end_blocking(struct worker_pool *s);

#endif
