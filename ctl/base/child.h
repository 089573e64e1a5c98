/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_CHILD_H
#define CTL_BASE_CHILD_H

/*
 * Child processes. Each leads its own process group, which the kernel kills if the parent dies before child_release.
 * command.h supervises those that run a user's program.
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
    int tripwire[2]; /* a pipe whose closing sends SIGKILL to the group; -1: none */
    int died_of;     /* a signal; 0: none */
    int stopped_by;  /* the signal of the last stop; the owner clears this */
};

/* Forks: 0 in the child, which starts as signals_fork describes, 1 in the parent, or -errno. With outlives_parent the child is
 * not killed when the parent dies. */
int child_fork(struct child *c, bool outlives_parent);

/* Forks a process that stays in the caller's group and is not waited for. Returns as signals_fork does. */
pid_t child_fork_helper(void);

/* The process group of the first zkfsctl process, which a calling script or a pipeline shares. Known after the first child_fork. */
pid_t child_home_group(void);
void child_signal_home(int number);

/* Whether child_fork has started the process, and child_release has not followed. */
bool child_is_known(pid_t pid);

/* Collects all children that have ended, orphans included, and sets their status. */
void child_reap(void);

/* Waits until the child has ended, or until the deadline. Returns false at the deadline. */
bool child_wait(struct child *c, int64_t deadline_ms);

/* Signals the child's process group. */
void child_signal(const struct child *c, int number);

/* Forgets the child. Processes that it left behind keep running. */
void child_release(struct child *c);

/* Returns 0 if the program can be executed. Otherwise prints the cause, and returns the exit status to use. */
int child_check_program(const char *program);

#endif
