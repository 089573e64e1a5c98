/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CTL_H
#define CTL_CTL_H

/*
 * zkfsctl: configuration, locks, registrations and queues, done with file operations and inotify on a mount. It has no
 * ZooKeeper client. Any call on a mount can block while the daemon is frozen, so a process that must keep a
 * deadline makes none: it leaves them to another process (supervisor.h, register.c, status.c). watchdog.h limits the other waits.
 *
 * Functions return 0 or -errno unless they say otherwise. Times are those of clock_boot_ms.
 */
#include <stdbool.h>
#include <stdint.h>

#include "ctl/copy.h"

#define CTL_NEVER INT64_MAX

enum {
    CTL_RETRY_MS = 1000,
    CTL_ANSWER_MS = 1000, /* for a lock request, however short --timeout is */
};

/* Errnos of our own, for causes that share theirs with others. */
enum {
    CTL_ELOCKED = 4096, /* another process holds the lock */
    CTL_EOWNER,         /* the process may not give a file its owner or group */
    CTL_EMOUNTPOINT,    /* a mount point cannot be renamed over */
    CTL_ENOROOM,        /* a hard quota refuses a consumer's znodes */
    CTL_EOWNACL,        /* the mount may not read what it has created */
};

enum ctl_exit {
    CTL_EXIT_FAILED = 1,
    CTL_EXIT_USAGE = 2,
    CTL_EXIT_STALE = 3,
    CTL_EXIT_OFFLINE = 4,
    CTL_EXIT_DEAD = 5,
    CTL_EXIT_UNAVAILABLE = 69,
    CTL_EXIT_TIMEOUT = 75,
    CTL_EXIT_LOCK_LOST = 76,
    CTL_EXIT_CANNOT_RUN = 126,
    CTL_EXIT_NOT_FOUND = 127,
    CTL_EXIT_SIGNAL = 128, /* plus its number */
};

/* The command line, with defaults filled in. main.c says which command takes which option. */
struct ctl_options {
    const char *path; /* the first operand, made absolute; NULL: none */
    char **operands;
    int operand_count;
    char **command; /* after "--"; NULL: none */
    const char *host;
    const char *name; /* NULL: not given */
    const char *to, *group, *failed, *check_dir;
    const char *render, *check, *verify, *health;
    int64_t timeout_ms, debounce_ms, settle_ms, interval_ms, drain_ms, delay_ms, linger_ms;
    int64_t deadline_ms; /* of lock and barrier: when --timeout ends the first wait */
    int64_t parallel, hosts, attempts, failures;
    struct copy_access access;
    bool once, nonblock, campaign, retry, until_empty, json, prometheus;
};

/* Whether --once leaves its target to a follower's reload. It makes no call on the mount, which a rollback must not need. */
bool ctl_follow_yields(const struct ctl_options *o);

/* Each returns the exit status. */
int ctl_follow(const struct ctl_options *o);
int ctl_wait(const struct ctl_options *o);
int ctl_lock(const struct ctl_options *o);
int ctl_register(const struct ctl_options *o);
int ctl_enqueue(const struct ctl_options *o);
int ctl_consume(const struct ctl_options *o);
int ctl_barrier(const struct ctl_options *o);
int ctl_status(const struct ctl_options *o);

#endif
