/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_STEP_DENIAL_LOG_H
#define FUSEFS_CORE_STEP_DENIAL_LOG_H

/*
 * Logs that an ACL denies the mount, once for each znode and permission. The caller's errno often hides that cause: a server
 * accepts any digest password, and an unreadable directory is shown as a file.
 *
 * A shared tree can have any number of unreadable znodes, so the lines are limited for each directory and for each hour.
 */
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"

struct core;
struct zk_request;
struct zkc_result;

enum { DENIALS_MAX = 500, DENIALS_READS_PER_DIR = 10 };

struct denial {
    uint64_t znode; /* hash of the path */
    uint64_t dir;   /* hash of its parent's path */
    int perm;       /* a ZOO_PERM_ bit */
};

enum denial_log_state {
    DENIAL_LOG_HOLDING, /* a starting daemon writes to its caller's terminal, and drops such lines */
    DENIAL_LOG_OPEN,
};

enum denial_notice { DENIAL_INVALID_ACL = 1, DENIAL_NO_CHROOT = 2 };

struct denial_log {
    enum denial_log_state state;
    struct buf held; /* lines, each with its NUL */
    struct denial seen[DENIALS_MAX];
    size_t count;
    int64_t since_ms; /* when the first of them was seen */
    int64_t quota_ms; /* when a server last enforced a hard quota; 0: never */
    unsigned notices; /* bits of enum denial_notice that have been logged */
};

/* Notes that the ACL of path lacks perm, which is a ZOO_PERM_ bit. */
void denial_log_note(struct core *core, const char *path, int perm);
/* Does the same if the server has refused the request with NOAUTH. Also logs a rejected acl= and a missing chroot. */
void denial_log_on_reply(struct core *core, const struct zk_request *request,
                         const struct zkc_result *result);
/* Logs what was held back. Call it when the mount is ready. */
void denial_log_open(struct core *core);
void denial_log_fini(struct denial_log *log);

#endif
