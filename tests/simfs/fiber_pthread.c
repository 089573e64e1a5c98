/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's threads, locks and conditions as fibers: the linker gives it these functions for those of POSIX
 * (--wrap). A lock is never waited for, since nobody waits for anything with one. */
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>

#include "common/xalloc.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/takeovers.h"
#include "tests/simfs/timeline.h"

/* A thread may lose the processor whenever it takes a lock. */
enum { LOSES_ONE_IN = 8, LOST_US_MAX = 300 };

int __wrap_pthread_create(pthread_t *out, const pthread_attr_t *attr, void *(*fn)(void *),
                          void *arg);
int __wrap_pthread_join(pthread_t thread, void **result);
int __wrap_pthread_mutex_lock(pthread_mutex_t *lock);
int __wrap_pthread_mutex_unlock(pthread_mutex_t *lock);
int __wrap_pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *lock);
int __wrap_pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *lock,
                                  const struct timespec *until);
int __wrap_pthread_cond_signal(pthread_cond_t *cond);
int __wrap_pthread_cond_broadcast(pthread_cond_t *cond);

struct start {
    void *(*fn)(void *);
    void *arg;
};

static void thread_main(void *arg)
{
    struct start start = *(struct start *)arg;
    free(arg);
    start.fn(start.arg);
}

int __wrap_pthread_create(pthread_t *out, const pthread_attr_t *attr, void *(*fn)(void *),
                          void *arg)
{
    (void)attr;
    struct start *start = xmalloc(sizeof(*start));
    *start = (struct start){ fn, arg };
    *out = (pthread_t)fiber_start("a thread of the daemon", fiber_context(), thread_main, start);
    return 0;
}

int __wrap_pthread_join(pthread_t thread, void **result)
{
    (void)result;
    fiber_join((struct fiber *)thread);
    return 0;
}

/* ---- locks ---------------------------------------------------------------------------------------------------------- */

/* What is in the memory of one. All zero: free. */
struct lock {
    struct fiber *owner;
};

static struct lock *lock_of(pthread_mutex_t *lock)
{
    _Static_assert(sizeof(struct lock) <= sizeof(pthread_mutex_t), "it has room");
    return (struct lock *)(void *)lock;
}

int __wrap_pthread_mutex_lock(pthread_mutex_t *lock)
{
    if (fiber_current() && fiber_locks() == 0 && chance_one_in(LOSES_ONE_IN)) {
        fiber_pause(chance_below(LOST_US_MAX));
    }
    if (lock_of(lock)->owner) {
        timeline_fail("%s takes a lock that %s holds", fiber_name(fiber_current()),
                      fiber_name(lock_of(lock)->owner));
    }
    lock_of(lock)->owner = fiber_current();
    fiber_count_locks(1);
    return 0;
}

int __wrap_pthread_mutex_unlock(pthread_mutex_t *lock)
{
    lock_of(lock)->owner = NULL;
    fiber_count_locks(-1);
    takeover_may_kill();
    return 0;
}

/* ---- conditions ------------------------------------------------------------------------------------------------------ */

/* What is in the memory of one. All zero: nobody has waited yet. */
struct condition {
    struct waiters waiters;
};

static struct waiters *waiters_of(pthread_cond_t *cond)
{
    _Static_assert(sizeof(struct condition) <= sizeof(pthread_cond_t), "it has room");
    struct condition *c = (struct condition *)(void *)cond;
    if (!c->waiters.fibers.next) {
        waiters_init(&c->waiters);
    }
    return &c->waiters;
}

static int wait(pthread_cond_t *cond, pthread_mutex_t *lock, int64_t us_max)
{
    __wrap_pthread_mutex_unlock(lock);
    bool is_told = fiber_wait(waiters_of(cond), us_max);
    __wrap_pthread_mutex_lock(lock);
    return is_told ? 0 : ETIMEDOUT;
}

int __wrap_pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *lock)
{
    return wait(cond, lock, -1);
}

int __wrap_pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *lock,
                                  const struct timespec *until)
{
    int64_t until_us = (int64_t)until->tv_sec * 1000000 + until->tv_nsec / 1000;
    int64_t left_us = until_us - timeline_now_us();
    return wait(cond, lock, left_us > 0 ? left_us : 0);
}

int __wrap_pthread_cond_signal(pthread_cond_t *cond)
{
    fiber_wake_one(waiters_of(cond));
    return 0;
}

int __wrap_pthread_cond_broadcast(pthread_cond_t *cond)
{
    fiber_wake_all(waiters_of(cond));
    return 0;
}
