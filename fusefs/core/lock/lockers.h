/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_LOCKERS_H
#define FUSEFS_CORE_LOCK_LOCKERS_H

/*
 * Records which threads have taken a lock: with flock(2) or fcntl(2), by mkdir, or by an exclusive create. Such a thread must read
 * what the last holder wrote, also through a descriptor that is in the middle of a pass (pass.h). A thread is remembered until
 * it has exited.
 */
#include <stdint.h>
#include <sys/types.h>

#include "common/htable.h"
#include "common/list.h"

struct core;

/* Above this number of threads, each new one checks whether two of them still run. */
enum { LOCKERS_UNCHECKED_MAX = 256 };

enum locker_kind {
    LOCKER_LOCK,  /* flock(2) or fcntl(2) */
    LOCKER_CLAIM, /* mkdir or an exclusive create, which few programs mean as a lock */
    LOCKER_KIND_COUNT,
};

struct lockers {
    uint64_t count; /* locks taken so far, which numbers them */
    struct htable by_thread;
    struct list all; /* longest unchecked first */
};

void lockers_init(struct lockers *lockers);
void lockers_fini(struct lockers *lockers);

/* Records that the thread has taken a lock. */
void lockers_note(struct core *core, pid_t thread, enum locker_kind kind);

/* Returns the number of the thread's last lock of that kind; 0 if it has taken none. */
uint64_t lockers_last(const struct lockers *lockers, pid_t thread, enum locker_kind kind);

#endif
