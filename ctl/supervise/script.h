/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SUPERVISE_SCRIPT_H
#define CTL_SUPERVISE_SCRIPT_H

/* Runs a script or a reload with a timeout, and collects its output. */
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "ctl/supervise/command.h"

enum { SCRIPT_OUTPUT_BYTES_MAX = 64 << 20 };

/* Ends a job early. is_due is called whenever fd is readable, and must read it. */
struct script_interrupt {
    int fd;
    bool (*is_due)(void *arg);
    void *arg;
};

struct script_job {
    /* A COMMAND_RELOAD inherits standard output, and its errors are also printed. A stop signal ends a COMMAND_HEALTH. */
    enum command_kind kind;
    const char *role;   /* names the job in the error message */
    const char *script; /* for /bin/sh; NULL: argv */
    char *const *argv;
    const struct buf *input; /* NULL: none */
    struct buf *output;      /* collects standard output; NULL: merged with standard error */
    int64_t timeout_ms;
    const struct script_interrupt *interrupt; /* NULL: none */
};

/* Runs the job to its end. Returns NULL on success, or else the cause and the last of its errors; the caller frees the text. Sets
 * the optional *has_survivor if a process of the job could not be ended and still runs. */
char *script_run(const struct script_job *job, bool *has_survivor);

#endif
