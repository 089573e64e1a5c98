/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_PROCESS_MODEL_H
#define TESTS_SIMFS_PROCESS_MODEL_H

/* The processes of the simulated machine, as common/process.h shows them to the daemon. Each has one thread. */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct machine;

struct process {
    pid_t pid;
    uid_t uid;
    struct machine *machine;
    long syscall;   /* that it is in */
    int fd;         /* the first argument of that, if it is a descriptor */
    bool is_hidden; /* outside the daemon's PID namespace: its requests carry pid 0 */
    bool has_inotify;
    bool has_ended;
    bool is_helper;  /* of a daemon, for its events */
    bool is_program; /* of a user, who signals it */
    uint64_t signals; /* that have come during this call, by their bits */
    bool is_killed;   /* it only closes what it has open */
};

/* A signal comes. It has handlers for all but SIGKILL. */
void process_signal(struct process *p, int signal);
/* Whether it has had one for which it would like to end its call. */
bool process_asks(const struct process *p);
/* A program that has not ended; NULL: chance has hit another. */
struct process *process_any_program(void);

/* Is the context of its fiber; for ever. */
struct process *process_new(struct machine *m);
/* Whose fiber runs. */
struct process *process_current(void);

#endif
