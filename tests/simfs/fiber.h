/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_FIBER_H
#define TESTS_SIMFS_FIBER_H

/*
 * The threads of the simulated machine: those of the mount's daemon, of the kernel and of programs. One runs at a time,
 * until it waits. fiber_pthread.c makes them what the daemon takes for POSIX threads.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"

struct fiber;

/* Where fibers wait for something that another one will tell of. */
struct waiters {
    struct list fibers;
};

/* name is borrowed. context: whatever the fiber is to find by fiber_context. */
struct fiber *fiber_start(const char *name, void *context, void (*fn)(void *arg), void *arg);
/* NULL: no fiber runs. */
struct fiber *fiber_current(void);
const char *fiber_name(const struct fiber *f);
/* Of the one that runs. */
void *fiber_context(void);
void fiber_set_context(void *context);
/* Called whenever a fiber has begun to wait, or has ended. */
void fiber_set_hook(void (*fn)(void *context));

/* Kills the fibers that were started with this context. One that is in a system call finishes that first. */
void fiber_kill_all(const void *context);
void fiber_begin_system_call(void);
/* Ends the system call, if any. Does not return if the fiber has been killed. */
void fiber_end_if_killed(void);

/* All that follows may let others run. */
void fiber_pause(int64_t us);
void fiber_join(struct fiber *f);
/* False: so much time has passed (-1: any), and nobody has told anything. */
bool fiber_wait(struct waiters *on, int64_t us_max);

void waiters_init(struct waiters *w);
void fiber_wake_one(struct waiters *w);
void fiber_wake_all(struct waiters *w);

/* Locks that the running fiber holds: who has one must not wait for others. */
void fiber_count_locks(int by);
int fiber_locks(void);

#endif
