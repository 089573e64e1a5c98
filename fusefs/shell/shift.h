/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_SHELL_SHIFT_H
#define FUSEFS_SHELL_SHIFT_H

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

struct shift {
    pthread_mutex_t lock; /* a leaf */
    int on_duty;          /* by lock; who has been called is among them */
    int resting;          /* by lock */
    int linger;           /* by lock; requests until one may go off duty */
    sem_t call;           /* posted once for each that is called */
    atomic_int waiting;   /* those on duty that wait for a request */
};

void shift_init(struct shift *s);
/* Makes the calling thread a worker that is on duty. */
void shift_join(struct shift *s);

/* Notes that the calling worker begins or ceases to wait for a request. */
void shift_note_waiting(struct shift *s, bool is_waiting);
/* Takes the calling worker, which has no request, off duty if it is not needed. True: shift_rest has to follow. */
bool shift_go_off(struct shift *s);
/* Returns when the worker has been called. This is a cancellation point. */
void shift_rest(struct shift *s);
/* Takes in that requests queue up: calls one more worker, if one rests. */
void shift_call(struct shift *s);

/* Notes that the calling worker takes no request for a while, and calls another one if none is left on duty. For threads that are
 * no workers this and the next do nothing. */
void shift_go_away(struct shift *s);
void shift_come_back(struct shift *s);

#endif
