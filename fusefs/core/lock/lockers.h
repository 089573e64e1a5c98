/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_LOCKERS_H
#define FUSEFS_CORE_LOCK_LOCKERS_H

/*
 * Records which threads have taken a lock, and decides what that means for their passes (pass.h). Such a thread must read what the
 * last holder stored, also through a descriptor that is in the middle of a pass. But a shell must not get a mix of two scripts
 * because its child has taken a lock. Their reads are alike, so the kind of lock decides:
 *
 *                                      a jump     a sequential read
 *      LOCKER_LOCK                     present    present
 *      LOCKER_CLAIM, LOCKER_OPENER     present    present if the bytes before the offset are the same, else its version
 *
 * A thread is remembered until it has exited.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/htable.h"
#include "common/list.h"
#include "fusefs/core/base/dirty.h"

struct core;
struct handle;

/* Above this number of threads, each new one checks whether two of them still run. */
enum { LOCKERS_UNCHECKED_MAX = 256 };

/* The takeover state has them in this order. */
enum locker_kind {
    LOCKER_LOCK,   /* flock(2) or fcntl(2), also by another thread on a file that it has opened */
    LOCKER_CLAIM,  /* mkdir or an exclusive create, which few programs mean as a lock */
    LOCKER_OPENER, /* a lock of another process, such as flock(1), on a file that it has opened */
    LOCKER_KIND_COUNT,
};

struct locker {
    struct hlink by_thread; /* its hash is the thread */
    struct list link;
    struct dirty_mark dirty;
    uint64_t last[LOCKER_KIND_COUNT]; /* number of its last lock of each kind; 0: none */
};

/* Returns the id of its takeover record, which must not be 0. */
static inline uint64_t locker_id(const struct locker *locker)
{
    return locker->by_thread.hash + 1;
}

struct lockers {
    uint64_t count; /* locks taken so far, which numbers them */
    struct htable by_thread;
    struct list all; /* longest unchecked first */
};

void lockers_init(struct lockers *lockers);
void lockers_fini(struct lockers *lockers);

/* Adds a thread that is not known yet, without a lock. */
struct locker *lockers_add(struct core *core, pid_t thread);

/* Records that the thread has taken a lock. */
void lockers_note(struct core *core, pid_t thread, enum locker_kind kind);

/* Returns the number of the thread's last lock of that kind; 0 if it has taken none. */
uint64_t lockers_last(const struct lockers *lockers, pid_t thread, enum locker_kind kind);

/* A read that a thread is about to make. */
struct locker_read {
    pid_t thread;
    size_t offset;
    bool is_sequential; /* it may continue the previous one */
};

/* Whether a lock may apply to this read, so that the present version has to be known first. */
bool lockers_may_end_pass(const struct handle *h, struct locker_read read);

/* Ends the handle's pass if a lock requires that. Returns whether it has. */
bool lockers_end_pass(struct handle *h, struct locker_read read);

#endif
