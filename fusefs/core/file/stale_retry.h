/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_STALE_RETRY_H
#define FUSEFS_CORE_FILE_STALE_RETRY_H

/*
 * The requests that the daemon has recently refused with ESTALE on purpose. The kernel then repeats the system call once, with a new
 * lookup. The record lets the daemon recognize the repetition. All unknown callers count as the thread 0.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct core;

/* The cause and the subject identify a record. */
enum stale_cause {
    STALE_CAUSE_MODE = 1, /* a directory's mode has changed (access.h); subject: uid and thread */
    STALE_CAUSE_REPLACED, /* the file to open was replaced; subject: the thread */
    STALE_CAUSE_DELETED,  /* the file is deleted; subject: its node id */
};

struct stale_retry {
    enum stale_cause cause;
    pid_t thread; /* of the last request */
    uint64_t subject;
    int64_t us; /* monotonic time of the last request */
};

enum { STALE_RETRIES_MAX = 1024 };

struct stale_retries {
    struct stale_retry all[STALE_RETRIES_MAX];
    unsigned count;
};

/* Adds a record. If the table is full, the oldest record is dropped. */
void stale_retry_add(struct core *core, enum stale_cause cause, uint64_t subject, pid_t thread);

/* Returns a record, which is valid until the next change of the table, or NULL. */
const struct stale_retry *stale_retry_find(const struct core *core, enum stale_cause cause,
                                           uint64_t subject);

/* Removes one record. False: there was none. */
bool stale_retry_take(struct core *core, enum stale_cause cause, uint64_t subject);

#endif
