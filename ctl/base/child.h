/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_CHILD_H
#define CTL_BASE_CHILD_H

/*
 * Starts, signals and reaps child processes. Each child that child_fork starts leads its own
 * process group. Unless the caller passes outlives_parent, the kernel kills that group if the
 * parent dies before it calls child_release. Children that run a user's program are supervised
 * through command.h.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/list.h"

enum { CHILD_RUNNING = -1 };

struct child {
    struct list link;
    pid_t pid;
    int status;      /* like a shell's $?, or CHILD_RUNNING */
    int tripwire[2]; /* a pipe that sends SIGKILL to the child's group when it closes, or -1 */
    int died_of;     /* the signal that killed the child, or 0 */
    int stopped_by;  /* the signal that last stopped the child; the caller resets this field */
};

/* Forks a child. Returns 0 in the child, 1 in the parent, or -errno. The child starts with the
 * signal state that signals_fork describes. If outlives_parent is true, the child is not killed
 * when the parent dies. */
int child_fork(struct child *c, bool outlives_parent);

/* Forks a process that stays in the caller's process group and is not waited for. Returns the
 * result of fork(2). */
pid_t child_fork_helper(void);

/* Returns the process group of the original zkfsctl process, which a calling script or a pipeline
 * may share. The result is valid only after the first call of child_fork. */
pid_t child_home_group(void);
void child_signal_home(int number);

/* Returns true if child_fork started this process and child_release has not been called for it. */
bool child_is_known(pid_t pid);

/* Reaps all children that have exited, including adopted orphans, and updates their struct
 * child. */
void child_reap(void);

/* Waits until the child has ended, or until the deadline. Returns false at the deadline. */
bool child_wait(struct child *c, int64_t deadline_ms);

/* Signals the child's process group. */
void child_signal(const struct child *c, int number);

/* Stops tracking the child. Any processes that the child left behind keep running. */
void child_release(struct child *c);

/* Returns 0 if the program can be executed. Otherwise prints the cause, and returns the exit status
 * to use. */
int child_check_program(const char *program);

#endif
