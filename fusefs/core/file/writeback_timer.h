/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_WRITEBACK_TIMER_H
#define FUSEFS_CORE_FILE_WRITEBACK_TIMER_H

/*
 * The single timer that drives all background writes: deferred creates, appended lines, and the
 * deferred unlinks of compat/. Nothing is written while the mount is disconnected.
 *
 * Each time the timer fires, it runs one round. The round first queries whether the processes that
 * pending writes wait for are still running. Each module then starts the writes that are due, and
 * schedules another round for the remaining writes.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "fusefs/core/actions.h"

struct core;
struct handle;

struct writeback_timer {
    /* Monotonic time at which the earliest timer fires, or INT64_MAX if no timer is running. */
    int64_t due_ms;
    unsigned queries; /* the number of queries of /proc that are in flight */
    /* The thread whose liveness was queried last since the timer fired. Remembering it avoids
     * repeated queries, because consecutive files usually have the same creator. */
    pid_t last;
};

void writeback_timer_init(struct writeback_timer *c);

/* Makes the writeback timer fire within delay_ms. The delay may be extended if there are very many
 * in-memory files. */
void writeback_timer_schedule(struct core *core, int64_t delay_ms);

/* Complete lines that are appended to an open file are stored after this delay, so that other
 * clients can follow a log. An incomplete last line is stored at close or fsync. A failed attempt
 * is repeated after the same delay. */
enum { APPEND_WRITEBACK_MS = 1000 };

/* Schedules a background write if the handle has complete appended lines that are not stored yet.
 * Call this function after each write. */
void append_writeback_note(struct handle *h);

/* Returns true if any file has complete appended lines that are not stored yet. Files that have
 * been deleted, or whose writes have failed, do not count. */
bool append_writeback_has_lines(const struct core *core);

/* Stores the complete appended lines of all files now. Calls `done` once every write has succeeded
 * or failed, possibly before this function returns. */
void append_writeback_flush(struct core *core, void (*done)(void *arg), void *arg);

/* Queries whether the thread is still running (PROC_QUERY_IS_ALIVE), and delays the background
 * writes that are due until the result has arrived. */
void writeback_timer_query(struct core *core, pid_t thread);

/* Starts the remaining background writes, and emits ACTION_DRAINED once they have finished. A
 * create that has failed before is not tried again. During shutdown, mount_step calls this function
 * after each event. */
void writeback_timer_drain(struct core *core);

#endif
