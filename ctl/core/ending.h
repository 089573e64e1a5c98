/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_ENDING_H
#define CTL_CORE_ENDING_H

/*
 * Decides when the processes of a command get SIGTERM and SIGKILL, and when the wait for them is over. Pure; times are
 * milliseconds, and INT64_MAX is never.
 *
 * The lease holds the two deadlines. Under a lock, confirmations move them; any other command starts without deadlines.
 */
#include <stdbool.h>
#include <stdint.h>

#include "ctl/core/lease.h"

struct ending_rules {
    int64_t timeout_ms;  /* limit of the command itself */
    bool ends_leftovers; /* what it leaves in its group at a normal exit */
    int64_t linger_ms;   /* for those to finish first */
    int64_t grace_ms;    /* from SIGTERM to SIGKILL, unless the lease ends sooner */
    int64_t patience_ms; /* from SIGKILL until the wait is given up */
};

/* What the caller has observed. */
enum ending_state {
    ENDING_RUNNING,
    ENDING_EXITED,  /* the command has exited normally, and left processes */
    ENDING_STOPPED, /* it has left processes after a stop signal, or died of a signal */
    ENDING_GONE,    /* no process is left */
};

/* Why the first signal was due. */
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
    int64_t deadline_ms; /* of the timeout, the linger time or the patience */
};

/* lease is NULL for a command that holds no lock. */
void ending_init(struct ending *e, const struct ending_rules *rules, const struct lease *lease,
                 int64_t now_ms);

/* Makes SIGTERM due at once. It changes nothing if there already is a cause. */
void ending_begin(struct ending *e, enum ending_cause cause, int64_t now_ms);

/* Returns what is due. Each signal is due at most once. */
enum ending_action ending_step(struct ending *e, enum ending_state state, int64_t now_ms);

/* When to call ending_step next, if the state does not change. */
int64_t ending_deadline(const struct ending *e);

#endif
