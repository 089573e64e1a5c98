/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_CALLER_H
#define FUSEFS_RUNTIME_CALLER_H

/*
 * What the thread that waits for an answer would do if it were let go: its signals tell. FUSE says only that
 * there was a first one, of whatever kind, and nothing of those that follow (request_wait_answer in the
 * kernel's fs/fuse/dev.c), but they stay pending while the system call lasts, and proc(5) shows them.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "fusefs/core/mount.h"

/* From the text of /proc/TID/status. Without all signal masks the caller is unknown, as below. */
enum caller caller_read(const char *status);
/* The thread with this number in our PID namespace. One that cannot be seen is taken to ask: it had a signal. */
enum caller caller_look(pid_t thread);

/* Reads /proc/TID/syscall, and waits up to 50 ms for a thread that has not gone to sleep yet. False: it cannot be seen. */
bool caller_get_syscall(pid_t thread, char *text, size_t size);

/* Whether it only looks at what it has FUSE look up: from the text of
 * /proc/TID/syscall, while it waits for the answer. Who is about to watch a directory is in another call; and who could
 * watch it later without another look-up has changed into it, bound it elsewhere or opened it with O_PATH. */
bool caller_read_call(const char *syscall);
/* The same of the thread with this number; false if that cannot be seen. */
bool caller_only_reads(pid_t thread);
/* Whether the thread is known to be in truncate(2). */
bool caller_is_truncating(pid_t thread);

#endif
