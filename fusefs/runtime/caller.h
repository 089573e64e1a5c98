/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_CALLER_H
#define FUSEFS_RUNTIME_CALLER_H

/*
 * Uses proc(5) to inspect the caller of a FUSE request, which is a thread blocked in a system call
 * on the mount. The module finds out which system call that is. It also finds out what the thread's
 * pending signals would do if the call returned.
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
 * CALLER_ASKS if the text lacks a complete line for the last signal mask, SigCgt. */
enum caller caller_read(const char *status);
/* Classifies a thread by its pending signals. `thread` is its id in the daemon's PID namespace. If
 * the thread cannot be inspected, returns CALLER_ASKS, because FUSE has reported that it received
 * some signal. */
enum caller caller_look(pid_t thread);

/* Reads /proc/TID/syscall into `text`. If the thread has not gone to sleep yet, this waits about 50
 * ms at most for it to do so. Returns false if the file cannot be read. */
bool caller_get_syscall(pid_t thread, char *text, size_t size);

/* Returns true if a thread's system call is known to only inspect a path or open it for ordinary
 * I/O, and so cannot lead to an inotify watch. `syscall` is the text of /proc/TID/syscall, read
 * while the thread waits for the FUSE reply. The result is false for inotify_add_watch. It is also
 * false for chdir, a bind mount and an open with O_PATH, because these let a program add a watch
 * later without another lookup. */
bool caller_read_call(const char *syscall);
/* Applies caller_read_call to the current system call of the thread with this id. Returns false if
 * the call cannot be inspected. */
bool caller_only_reads(pid_t thread);
/* Returns true if the thread is known to be in truncate(2). */
bool caller_is_truncating(pid_t thread);

#endif
