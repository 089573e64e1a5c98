/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SUPERVISE_SUPERVISOR_H
#define CTL_SUPERVISE_SUPERVISOR_H

/*
 * Runs a command while a lock is held, and ends its processes before another host can get the lock.
 *
 *      zkfsctl ---- confirmations ----> supervisor ---- signals ----> the command's processes
 *
 * zkfsctl has the lock confirmed, and may block in the mount. The supervisor, a child, makes no call on the mount, and keeps the
 * deadlines (command.h). Both have the locked descriptor, so the lock outlasts either; the survivor ends the group. If both
 * are killed, the kernel kills the group (child.h).
 */
#include <stdbool.h>
#include <stdint.h>

struct supervisor_job {
    int lock; /* the locked descriptor */
    const char *path;
    char *const *argv;
    int input;          /* -1: inherited */
    int64_t timeout_ms; /* after which the command is ended; may be CTL_NEVER */
    int64_t linger_ms;  /* for the command's leftover processes */
    bool outlasts_stop; /* the first SIGTERM or SIGINT is not passed on */
};

enum supervisor_end {
    SUPERVISOR_EXITED,
    SUPERVISOR_TIMED_OUT,
    SUPERVISOR_LOCK_LOST,
    SUPERVISOR_KILLED, /* the supervisor itself was */
};

struct supervisor_result {
    enum supervisor_end end;
    int status; /* of the command */
};

/* Returns once no process of the command is left. -errno: the command was not started. The command gets ZKFS_FENCE. */
int supervisor_run(const struct supervisor_job *job, struct supervisor_result *result);

#endif
