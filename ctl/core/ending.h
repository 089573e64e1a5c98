/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_ENDING_H
#define CTL_CORE_ENDING_H

/*
 * Decides when the processes of a supervised command get SIGTERM and SIGKILL, and when zkfsctl
 * stops waiting for them. This module does no I/O. Times are in milliseconds, and INT64_MAX means
 * never.
 *
 * The deadlines for both signals are kept in a struct lease. If the command runs under a lock, each
 * confirmation of the ZooKeeper session postpones them, until the first signal has been sent. Any
 * other command starts without these deadlines.
 */
#include <stdbool.h>
#include <stdint.h>

#include "ctl/core/lease.h"

struct ending_rules {
    int64_t timeout_ms; /* how long the command itself may run */
    /* Whether to terminate the processes that remain in the command's process group after the
     * command has exited normally. */
    bool ends_leftovers;
    int64_t linger_ms;   /* how long leftover processes may run before they get SIGTERM */
    int64_t grace_ms;    /* the time from SIGTERM to SIGKILL, unless the lease ends sooner */
    int64_t patience_ms; /* how long to wait after SIGKILL before giving up */
};

/* The state of the command's processes, as the caller has observed it. */
enum ending_state {
    ENDING_RUNNING,
    ENDING_EXITED,  /* the command has exited normally, but some of its processes remain */
    ENDING_STOPPED, /* processes remain after the command was interrupted or killed by a signal */
    ENDING_GONE,    /* no process is left */
};

/* The reason why the command's processes are being terminated. */
enum ending_cause {
    ENDING_NO_CAUSE,
    ENDING_BY_TIMEOUT,
    ENDING_BY_LEASE,
    ENDING_BY_LINGER,
    ENDING_BY_STOP,
    ENDING_BY_CALLER,
};

enum ending_action { ENDING_WAIT, ENDING_TERMINATE, ENDING_KILL, ENDING_FINISH };

struct ending {
    struct ending_rules rules;
    struct lease lease;
    enum ending_cause cause;
    bool is_lingering;
    /* When timeout_ms, linger_ms or patience_ms runs out, whichever applies now. */
    int64_t deadline_ms;
};

/* Initialises the state for a command that starts at now_ms. lease is NULL if the command holds no
 * lock. */
void ending_init(struct ending *e, const struct ending_rules *rules, const struct lease *lease,
                 int64_t now_ms);

/* Starts to terminate the command, so that SIGTERM is due at once. Does nothing if the termination
 * has already begun. */
void ending_begin(struct ending *e, enum ending_cause cause, int64_t now_ms);

/* Returns the action that the caller must take now. Each signal is requested at most once. */
enum ending_action ending_step(struct ending *e, enum ending_state state, int64_t now_ms);

/* Returns the time at which to call ending_step again, if the processes' state does not change
 * before then. */
int64_t ending_deadline(const struct ending *e);

#endif
