/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_STEP_DENIAL_LOG_H
#define FUSEFS_CORE_STEP_DENIAL_LOG_H

/*
 * Logs that an ACL has denied the mount access, once for each znode and permission. Programs often
 * cannot tell that an ACL is the cause of a failure. A server accepts any digest password without
 * an error, and the mount shows an unreadable directory as a file.
 *
 * A shared tree can have any number of unreadable znodes, so the number of messages is limited per
 * directory and per hour.
 */
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"

struct core;
struct zk_request;
struct zkc_result;

/* The pause before the denied delete of a lock's or a service's znode is repeated. */
enum { DENIAL_RETRY_MS = 2000 };

enum { DENIALS_MAX = 500, DENIALS_READS_PER_DIR = 10 };

/* A flag for a read, beside the ZKC_ flags. A denial of that read is expected, and not logged. */
enum { DENIAL_UNLOGGED = 1 << 16 };

struct denial {
    uint64_t znode; /* hash of the path */
    uint64_t dir;   /* hash of the path of the znode's parent */
    int perm;       /* a ZOO_PERM_ bit */
};

enum denial_log_state {
    /* Messages are held back while the daemon starts. During startup the daemon logs to the
     * terminal from which it was started, and that log would drop these messages. */
    DENIAL_LOG_HOLDING,
    DENIAL_LOG_OPEN,
};

enum denial_notice { DENIAL_INVALID_ACL = 1, DENIAL_NO_CHROOT = 2 };

struct denial_log {
    enum denial_log_state state;
    struct buf held; /* messages not yet logged, each terminated by a NUL */
    struct denial seen[DENIALS_MAX];
    size_t count;
    int64_t since_ms; /* time of the first denial in `seen` */
    int64_t quota_ms; /* when a server last enforced a hard quota, or 0 if never */
    unsigned notices; /* bits of enum denial_notice that have been logged */
};

/* Logs that the ACL of the znode at path denies perm, which is a ZOO_PERM_ bit. Nothing is logged
 * if the same denial was logged before, or if a limit on these messages has been reached. After
 * DENIALS_MAX denials, and an hour after the first of them, the earlier denials are forgotten and
 * can be logged again. */
void denial_log_note(struct core *core, const char *path, int perm);
/* Logs a denial if the server has refused the request with NOAUTH. Also logs two configuration
 * errors: an ACL in the option `acl=` that the servers reject, and a chroot that does not exist. */
void denial_log_on_reply(struct core *core, const struct zk_request *request,
                         const struct zkc_result *result);
/* Logs the messages that were held back during startup. Call this when the mount is ready. */
void denial_log_open(struct core *core);
void denial_log_fini(struct denial_log *log);

#endif
