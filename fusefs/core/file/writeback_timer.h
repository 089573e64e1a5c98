/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_WRITEBACK_TIMER_H
#define FUSEFS_CORE_FILE_WRITEBACK_TIMER_H

/*
 * What a mount stores of its own accord, when the time has come or a process has ended: files that are away (deferred_unlink.h), files in
 * memory (deferred_create.h) and appended lines (append_writeback.h). They share one timer, and do nothing while there is no server.
 *
 *      writeback_timer_schedule --> the timer --> peeks at the processes that they wait for --> each does what is due, and wakes it again
 */
#include <stdint.h>
#include <sys/types.h>

#include "fusefs/core/mount.h"

struct core;

struct writeback_timer {
    int64_t due_ms;   /* monotonic; of the earliest timer; INT64_MAX: none runs */
    unsigned queries; /* without an answer yet */
    /* The last one that this round has asked for: files that follow each other mostly have one maker. */
    pid_t last;
};

void writeback_timer_init(struct writeback_timer *c);

/* Has the chores looked at after delay_ms at the latest. */
void writeback_timer_schedule(struct core *core, int64_t delay_ms);

/* Asks PROC_QUERY_IS_ALIVE of the thread, before the round goes on. For deferred_unlink_query and deferred_create_query. */
void writeback_timer_query(struct core *core, pid_t thread);

/* Stores all that is left without waiting for anybody, and says ACTION_DRAINED once that is done. For the end of each step of a
 * mount that stops. */
void writeback_timer_drain(struct core *core);

#endif
