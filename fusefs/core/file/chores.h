/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_CHORES_H
#define FUSEFS_CORE_FILE_CHORES_H

/*
 * What a mount stores of its own accord, when the time has come or a process has ended: files that are away (away.h), files in
 * memory (birth.h) and appended lines (added.h). They share one timer, and do nothing while there is no server.
 *
 *      chores_wake --> the timer --> peeks at the processes that they wait for --> each does what is due, and wakes it again
 */
#include <stdint.h>
#include <sys/types.h>

#include "fusefs/core/mount.h"

struct core;

struct chores {
    int64_t due_ms; /* monotonic; of the earliest timer; INT64_MAX: none runs */
    unsigned peeks; /* without an answer yet */
    /* The last one that this round has asked for: files that follow each other mostly have one maker. */
    pid_t last;
};

void chores_init(struct chores *c);

/* Has the chores looked at after delay_ms at the latest. */
void chores_wake(struct core *core, int64_t delay_ms);

/* Asks PEEK_IS_ALIVE of the thread, before the round goes on. For away_peek and birth_peek. */
void chores_peek(struct core *core, pid_t thread);

/* Stores all that is left without waiting for anybody, and says MOVE_SETTLED once that is done. For the end of each step of a
 * mount that stops. */
void chores_finish(struct core *core);

#endif
