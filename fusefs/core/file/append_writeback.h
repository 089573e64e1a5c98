/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_APPEND_WRITEBACK_H
#define FUSEFS_CORE_FILE_APPEND_WRITEBACK_H

/*
 * What is added to a file that stays open. Others read a log while it grows, so whatever a program has appended is stored
 * a moment later, in whole lines; the rest when the file is closed or synced. What cannot be stored then waits for the next
 * write, or for the close, which says why.
 */
#include <stdint.h>

#include "common/list.h"

struct core;
struct handle;

struct handle_writeback {
    struct list link; /* in core->appenders, while lines wait to be stored */
    int64_t since_ms; /* monotonic time of the first of them */
};

enum { APPEND_WRITEBACK_MS = 1000 };

/* Notes that something has been written through the handle. */
void append_writeback_note(struct handle *h);

/* Stores the lines whose time has come. For writeback_timer.c. */
void append_writeback_run(struct core *core);

#endif
