/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_CALLER_H
#define FUSEFS_RUNTIME_CALLER_H

/*
 * Inspects, through proc(5), the caller of a FUSE request: the thread that is blocked in a system
 * call on the mount. The module finds out which system call that is, and what the thread's pending
 * signals would make it do if the call returned.
 *
 * FUSE reports only that a first signal has arrived. It reports neither the kind of that signal nor
 * any later signal (see request_wait_answer in the kernel's fs/fuse/dev.c). However, the signals
 * stay pending for as long as the system call lasts, and proc(5) shows them.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "fusefs/core/mount.h"

/* Classifies a caller by its pending signals, given the text of /proc/TID/status. Returns
 * CALLER_ASKS if the text does not contain all the signal masks. */
enum caller caller_read(const char *status);
/* Classifies the thread with this id in the daemon's PID namespace by its pending signals. Returns
 * CALLER_ASKS if the thread cannot be inspected, since FUSE has reported some signal for it. */
enum caller caller_look(pid_t thread);

/* Reads /proc/TID/syscall into `text`. If the thread has not gone to sleep yet, this waits about 50
 * ms at most for it to do so. Returns false if the file cannot be read. */
bool caller_get_syscall(pid_t thread, char *text, size_t size);

/* Returns true if a caller's system call only reads the path that it is looking up, so that it
 * cannot lead to an inotify watch. `syscall` is the text of /proc/TID/syscall, read while the
 * caller waits for the FUSE reply. A program that is about to watch a directory is in a different
 * system call. To watch the directory later without another lookup, a program would have to change
 * into it, bind-mount it or open it with O_PATH, and the result is false for those calls too. */
bool caller_read_call(const char *syscall);
/* Applies caller_read_call to the current system call of the thread with this id. Returns false if
 * the call cannot be inspected. */
bool caller_only_reads(pid_t thread);
/* Returns true if the thread is known to be in truncate(2). */
bool caller_is_truncating(pid_t thread);

#endif
