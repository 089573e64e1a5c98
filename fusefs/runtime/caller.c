/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/caller.h"

#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/process.h"

#define BIT(signal) (1ULL << ((signal)-1))

#define STOPPING (BIT(SIGSTOP) | BIT(SIGTSTP) | BIT(SIGTTIN) | BIT(SIGTTOU))

/* The signals that do not terminate a process that has no handler for them; see signal(7). */
#define HARMLESS (BIT(SIGCHLD) | BIT(SIGCONT) | BIT(SIGURG) | BIT(SIGWINCH) | STOPPING)

/* The signals that are not meant to interrupt a system call, even if the process has a handler for
 * them. For example, shells handle SIGCHLD, and the Go runtime handles SIGURG. */
#define QUIET                                                                                      \
    (BIT(SIGCHLD) | BIT(SIGCONT) | BIT(SIGURG) | BIT(SIGWINCH) | BIT(SIGPROF) | BIT(SIGVTALRM))

struct signals {
    uint64_t pending;
    uint64_t blocked;
    uint64_t ignored;
    uint64_t caught;
    bool is_complete; /* the last signal mask, SigCgt, was read completely */
    bool is_traced;   /* a debugger decides what happens to every signal except SIGKILL */
};

static void read_line(struct signals *s, const char *line)
{
    const char *value = strchr(line, ':');
    if (!value) {
        return;
    }
    uint64_t set = strtoull(value + 1, NULL, 16);
    if (strncmp(line, "SigPnd:", 7) == 0 || strncmp(line, "ShdPnd:", 7) == 0) {
        s->pending |= set;
    } else if (strncmp(line, "SigBlk:", 7) == 0) {
        s->blocked = set;
    } else if (strncmp(line, "SigIgn:", 7) == 0) {
        s->ignored = set;
    } else if (strncmp(line, "SigCgt:", 7) == 0) {
        s->caught = set;
        s->is_complete = strchr(value, '\n') != NULL;
    } else if (strncmp(line, "TracerPid:", 10) == 0) {
        s->is_traced = set != 0;
    }
}

enum caller caller_read(const char *status)
{
    struct signals s = { 0 };
    for (const char *line = status; *line; line += strcspn(line, "\n"), line += *line == '\n') {
        read_line(&s, line);
    }
    if (!s.is_complete) {
        return CALLER_ASKS;
    }
    uint64_t coming = s.pending & ~s.blocked & ~s.ignored;
    /* When a signal terminates a process, the kernel makes SIGKILL pending for each of its threads.
     * The exception is a signal that dumps core, so also check for fatal signals that have no
     * handler. */
    if ((s.pending & BIT(SIGKILL)) || (!s.is_traced && (coming & ~s.caught & ~HARMLESS))) {
        return CALLER_DIES;
    }
    if (coming & s.caught & ~QUIET) {
        return CALLER_ASKS;
    }
    return coming & STOPPING ? CALLER_STOPS : CALLER_WAITS;
}

enum caller caller_look(pid_t thread)
{
    char status[4096];
    return process_read(thread, "status", status, sizeof(status)) ? caller_read(status)
                                                                  : CALLER_ASKS;
}

/* ---- the caller's system call ---------------------------------------------------------------- */

enum { NO_FLAGS = -1 };

/* The system calls that only inspect a path or open it for ordinary I/O. flags_arg is the index of
 * the argument that holds the open(2) flags. */
static const struct reading {
    long number;
    int flags_arg;
} reading[] = {
    { SYS_openat, 2 },
    { SYS_newfstatat, NO_FLAGS },
    { SYS_statx, NO_FLAGS },
    { SYS_faccessat, NO_FLAGS },
    { SYS_readlinkat, NO_FLAGS },
    { SYS_getxattr, NO_FLAGS },
    { SYS_lgetxattr, NO_FLAGS },
    { SYS_listxattr, NO_FLAGS },
    { SYS_llistxattr, NO_FLAGS },
#ifdef SYS_open
    { SYS_open, 1 },
    { SYS_stat, NO_FLAGS },
    { SYS_lstat, NO_FLAGS },
    { SYS_access, NO_FLAGS },
    { SYS_readlink, NO_FLAGS },
#endif
};

bool caller_read_call(const char *syscall)
{
    long number = 0;
    unsigned long args[3] = { 0 };
    if (sscanf(syscall, "%ld %lx %lx %lx", &number, &args[0], &args[1], &args[2]) != 4) {
        return false;
    }
    for (size_t i = 0; i < sizeof(reading) / sizeof(reading[0]); i++) {
        int flags_arg = reading[i].flags_arg;
        if (reading[i].number == number) {
            return flags_arg == NO_FLAGS || !(args[flags_arg] & O_PATH);
        }
    }
    return false;
}

bool caller_get_syscall(pid_t thread, char *text, size_t size)
{
    enum { WAIT_US_MIN = 50, WAIT_US_MAX = 30000 };
    bool is_read = process_read(thread, "syscall", text, size);
    /* The daemon may have preempted the caller before the caller could go to sleep. The kernel then
     * shows "running" instead of the system call, so retry with backoff. */
    for (useconds_t us = WAIT_US_MIN;
         is_read && strncmp(text, "running", 7) == 0 && us < WAIT_US_MAX; us *= 2) {
        usleep(us);
        is_read = process_read(thread, "syscall", text, size);
    }
    return is_read;
}

bool caller_only_reads(pid_t thread)
{
    char text[256];
    return caller_get_syscall(thread, text, sizeof(text)) && caller_read_call(text);
}

bool caller_is_truncating(pid_t thread)
{
    char text[256];
    return caller_get_syscall(thread, text, sizeof(text)) && strtol(text, NULL, 10) == SYS_truncate;
}
