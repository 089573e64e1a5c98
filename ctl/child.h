/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CHILD_H
#define CTL_CHILD_H

/*
 * Child processes. Each leads its own process group, which the kernel kills if the parent dies before child_release. A child
 * that stops to use the terminal is given it, if zkfsctl is in the foreground.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/buf.h"
#include "common/list.h"

enum { CHILD_RUNNING = -1, CHILD_OUTPUT_BYTES_MAX = 64 << 20 };

struct child {
    struct list link;
    pid_t pid;
    int status;      /* as a shell reports it, or CHILD_RUNNING */
    int tripwire[2]; /* a pipe whose closing sends SIGKILL to the group; -1: none */
    bool has_terminal;
};

/* Forks: 0 in the child, which starts as signals_fork describes, 1 in the parent, or -errno. With outlives_parent the child is
 * not killed when the parent dies. */
int child_fork(struct child *c, bool outlives_parent);

/* Starts a program. fds are its standard input, output and error; -1 inherits one. */
int child_start(struct child *c, char *const *argv, const int fds[3]);

/* Collects all children that have ended, orphans included, and sets their status. */
void child_reap(void);

/* Waits until the child has ended, or until the deadline. Returns whether it has. */
bool child_wait(struct child *c, int64_t deadline_ms);

/* Signals the child's process group. False: the group has no process. */
bool child_signal(const struct child *c, int number);

/* Forgets the child. Processes that it left behind keep running. */
void child_release(struct child *c);

/* Returns 0 if the program can be executed. Otherwise says why not, and returns the exit status for that. */
int child_check_program(const char *program);

struct child_job {
    const char *role;   /* names it in the failure */
    const char *script; /* for /bin/sh; NULL: argv */
    char *const *argv;
    const struct buf *input; /* NULL: none */
    struct buf *output;      /* collects standard output; NULL: it goes with standard error */
    int64_t timeout_ms;
    bool is_relayed;     /* its standard output is inherited, and its errors are also printed */
    bool is_abandonable; /* a stop signal kills it */
};

/* Runs a command to its end. Returns NULL on success, or else the cause and the last of its errors; the caller frees that. */
char *child_run(const struct child_job *job);

#endif
