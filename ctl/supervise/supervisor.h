/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SUPERVISE_SUPERVISOR_H
#define CTL_SUPERVISE_SUPERVISOR_H

/*
 * Runs a command while a lock is held, and terminates the command's processes before another host
 * can get the lock. The exception is a process that zkfsctl lacks permission to signal.
 *
 * Two processes share the work. zkfsctl regularly confirms the lock through the mount, where it may
 * block, and sends each confirmation to its child, the supervisor (renewal.h). The supervisor never
 * accesses the mount. It enforces the deadlines and signals the command (command.h).
 *
 * Both processes have the locked descriptor. If one dies, the lock remains, and the other
 * terminates the command's process group. If both are killed, the kernel kills the group (child.h).
 */
#include <stdbool.h>
#include <stdint.h>

struct supervisor_job {
    int lock; /* the locked descriptor */
    const char *path;
    char *const *argv;
    int input;          /* the command's standard input, or -1 to inherit it */
    int64_t timeout_ms; /* the command is terminated after this time; may be CTL_NEVER */
    int64_t linger_ms;  /* how long the processes that the command leaves behind may run */
    bool outlasts_stop; /* the first SIGTERM or SIGINT is not forwarded to the command */
};

enum supervisor_end {
    SUPERVISOR_EXITED,
    SUPERVISOR_TIMED_OUT,
    SUPERVISOR_LOCK_LOST,
    SUPERVISOR_KILLED, /* the supervisor process itself was killed */
};

struct supervisor_result {
    enum supervisor_end end;
    int status; /* the command's exit status */
};

/* Runs the command under the lock, with the fencing token in ZKFS_FENCE. Returns 0 once the
 * command's process groups (pgroups.h) are empty, or -errno if the lock could not be confirmed or
 * the supervisor process could not be started. If the supervisor cannot start the command, the
 * function returns 0, and result->status reports the failure. */
int supervisor_run(const struct supervisor_job *job, struct supervisor_result *result);

#endif
