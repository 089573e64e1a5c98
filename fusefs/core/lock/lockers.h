/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_LOCKERS_H
#define FUSEFS_CORE_LOCK_LOCKERS_H

/*
 * Records which threads have taken a lock, and decides whether that makes their reads switch to the
 * latest version of a file.
 *
 * A pass, which is a series of reads from the start of a file to its end, normally sees a single
 * version (pass.h). A thread that has taken a lock must read what the previous holder stored, even
 * through a descriptor that is in the middle of a pass. But a shell must not read a mix of two
 * versions of its script because its child has taken a lock. The reads look the same in both cases,
 * so the kind of lock decides which version is returned:
 *
 *                                   after a seek   in a sequential read
 *      LOCKER_LOCK                  latest         latest
 *      LOCKER_CLAIM, LOCKER_OPENER  latest         latest if the bytes before the offset are
 *                                                  unchanged; otherwise the pass's version
 *
 * A thread is remembered at least until it exits.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/htable.h"
#include "common/list.h"
#include "fusefs/core/base/dirty.h"

struct core;
struct handle;

/* Once this many threads are recorded, each new thread triggers a check of whether two of the
 * recorded threads are still alive. */
enum { LOCKERS_UNCHECKED_MAX = 256 };

/* The order of these values is part of the state that is saved for a successor daemon. */
enum locker_kind {
    /* The thread locked a file with flock(2) or fcntl(2), or another thread of its process locked a
     * file that this thread had opened. */
    LOCKER_LOCK,
    /* The thread made a directory or created a file exclusively, which only a few programs intend
     * as a lock. */
    LOCKER_CLAIM,
    /* Another process, such as flock(1), locked a file that this thread had opened. */
    LOCKER_OPENER,
    LOCKER_KIND_COUNT,
};

struct locker {
    struct hlink by_thread; /* the hash value is the thread id */
    struct list link;
    struct dirty_mark dirty;
    /* The serial number of the thread's latest lock of each kind, or 0 if it has taken none. */
    uint64_t last[LOCKER_KIND_COUNT];
};

/* Returns the id of the locker's record in the state that is saved for a successor daemon. Such ids
 * must not be 0, so this is the thread id plus one. */
static inline uint64_t locker_id(const struct locker *locker)
{
    return locker->by_thread.hash + 1;
}

struct lockers {
    uint64_t count; /* the number of locks taken so far, used as their serial number */
    struct htable by_thread;
    struct list all; /* every struct locker, starting with the least recently checked */
};

void lockers_init(struct lockers *lockers);
void lockers_fini(struct lockers *lockers);

/* Adds and returns a record, with no locks, for a thread that does not have a record yet. */
struct locker *lockers_add(struct core *core, pid_t thread);

/* Records that the thread has taken a lock. */
void lockers_note(struct core *core, pid_t thread, enum locker_kind kind);

/* Returns the serial number of the thread's latest lock of the given kind, or 0 if it has taken
 * none. */
uint64_t lockers_last(const struct lockers *lockers, pid_t thread, enum locker_kind kind);

/* A read that a thread is about to make. */
struct locker_read {
    pid_t thread;
    size_t offset;
    bool is_sequential; /* the read may be a continuation of the previous read */
};

/* Returns true if a lock may force this read to switch to the latest version of the file. The
 * caller must then make sure that the latest version is cached. */
bool lockers_may_end_pass(const struct handle *h, struct locker_read read);

/* If a lock requires this read to see the latest version of the file, ends the handle's pass (its
 * series of reads from one version) and returns true. */
bool lockers_end_pass(struct handle *h, struct locker_read read);

#endif
