/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_APPEND_WRITEBACK_H
#define FUSEFS_CORE_FILE_APPEND_WRITEBACK_H

/*
 * Writeback for appenders that keep their file open, so that other clients can follow a log. Complete lines are stored after a
 * short delay, the rest at close or fsync. After a failure the bytes wait for the next write, or for the close, which reports
 * the error.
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
