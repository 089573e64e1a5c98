/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_LOCKERS_H
#define FUSEFS_CORE_LOCK_LOCKERS_H

/*
 * Records which threads have taken a lock, and decides whether their reads must switch to the
 * latest version of a file.
 *
 * A program that reads a file from start to end normally sees a single version (pass.h). A thread
 * that has taken a lock must read what the previous holder stored, even through a descriptor that
 * is partway through the file. But a shell must not read a mix of two versions of its script
 * because its child has taken a lock. The reads look the same in both cases, so the kind of lock
 * decides.
 *
 * After LOCKER_LOCK, even a sequential read gets the latest version. After LOCKER_CLAIM or
 * LOCKER_OPENER, a read that follows a seek gets the latest version too. A sequential read gets it
 * only if the bytes before the offset are unchanged, and otherwise stays on the old version. For a
 * reader that uses the page cache, LOCKER_CLAIM counts as LOCKER_LOCK.
 *
 * No lock switches a handle that has unstored changes. Locks also count for less if the reading
 * thread is unknown (see last_lock_for).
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

/* Once this many threads are recorded, adding a thread also checks whether two of the recorded
 * threads have exited. */
enum { LOCKERS_UNCHECKED_MAX = 256 };

/* Do not reorder these values. They are saved in the state from which the next daemon takes over
 * the mount. */
enum locker_kind {
    /* The thread locked a file with flock(2) or fcntl(2). This value is also used if the thread
     * opened a file, and another thread of the same process locked it. */
    LOCKER_LOCK,
    /* The thread created a directory, or created a file exclusively. Only a few programs mean this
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

/* Returns the id under which the locker is saved for the next daemon. A record's id must not be 0,
 * so the result is the thread id plus one. */
static inline uint64_t locker_id(const struct locker *locker)
{
    return locker->by_thread.hash + 1;
}

struct lockers {
    uint64_t count; /* the number of locks taken so far; the source of serial numbers */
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

/* Checks whether a lock requires this read to see the latest version of the file. If so, releases
 * the handle from the version that it has been reading, and returns true. */
bool lockers_end_pass(struct handle *h, struct locker_read read);

#endif
