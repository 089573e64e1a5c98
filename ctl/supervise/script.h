/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SUPERVISE_SCRIPT_H
#define CTL_SUPERVISE_SCRIPT_H

/* Runs a user's script or reload command with a timeout, and collects its output. */
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "ctl/supervise/command.h"

enum { SCRIPT_OUTPUT_BYTES_MAX = 64 << 20 };

/* Lets the caller terminate a script early. is_due is called whenever fd is readable. It must read
 * from fd, and return true to terminate the script. */
struct script_interrupt {
    int fd;
    bool (*is_due)(void *arg);
    void *arg;
};

struct script_job {
    /* A COMMAND_RELOAD inherits standard output, and its standard error is printed as well as
     * collected. A COMMAND_HEALTH is terminated when a signal requests zkfsctl to exit. */
    enum command_kind kind;
    const char *role;   /* names the job in the error message */
    const char *script; /* a script for /bin/sh, or NULL to execute argv */
    char *const *argv;
    const struct buf *input; /* the script's standard input, or NULL for empty input */
    /* Collects standard output. If NULL, that output is merged with standard error, except for a
     * COMMAND_RELOAD. */
    struct buf *output;
    int64_t timeout_ms;
    const struct script_interrupt *interrupt; /* may be NULL */
};

/* Runs the job until it ends. Returns NULL on success. Otherwise returns a message with the cause
 * and the tail of the job's standard error, which the caller frees. If a process of the job could
 * not be killed, sets *has_survivor, unless that pointer is NULL. */
char *script_run(const struct script_job *job, bool *has_survivor);

#endif
