/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_WRITEBACK_TIMER_H
#define FUSEFS_CORE_FILE_WRITEBACK_TIMER_H

/*
 * The one timer for background writes: deferred creates, appended lines, and the deferred unlinks of compat/. Nothing is
 * written while the mount is disconnected.
 *
 *      schedule --> timer --> query the processes that are waited for --> each module starts what is due, and reschedules
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "fusefs/core/actions.h"

struct core;
struct handle;

struct writeback_timer {
    int64_t due_ms;   /* monotonic; of the earliest timer; INT64_MAX: none runs */
    unsigned queries; /* in flight */
    /* The thread queried last in this round. Consecutive files mostly have the same creator. */
    pid_t last;
};

void writeback_timer_init(struct writeback_timer *c);

/* Schedules a round within delay_ms. */
void writeback_timer_schedule(struct core *core, int64_t delay_ms);

/* Complete lines that are appended to an open file are stored after this delay, so that other clients can follow a log; the rest
 * at close or fsync. A failed store is repeated after the same delay. */
enum { APPEND_WRITEBACK_MS = 1000 };

/* Notes that something has been written through the handle. */
void append_writeback_note(struct handle *h);

/* Whether any file has complete lines that were appended and are not stored. */
bool append_writeback_has_lines(const struct core *core);

/* Stores those lines now. Calls done once each store has succeeded or failed, perhaps before it returns. */
void append_writeback_flush(struct core *core, void (*done)(void *arg), void *arg);

/* Delays the round until PROC_QUERY_IS_ALIVE of the thread has completed. */
void writeback_timer_query(struct core *core, pid_t thread);

/* Stores all that is left, and emits ACTION_DRAINED when that is complete. Called after each step during shutdown. */
void writeback_timer_drain(struct core *core);

#endif
