/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CTL_H
#define CTL_CTL_H

/*
 * zkfsctl provides configuration rollouts, locks, service registration and queues. It has no
 * ZooKeeper client, and works entirely through file operations and inotify on a zkfs mount.
 *
 * Any call on a mount can block while the daemon is frozen. A process that must meet a deadline
 * therefore leaves those calls to another process (see supervisor.h, register.c and status.c).
 * watchdog.h limits the other waits.
 *
 * The code has the following layers, lowest first, which tests/lint-arrows enforces. The
 * subcommands in this directory may use all of them.
 *
 *      core/       makes decisions, without any I/O
 *      base/       wraps files, the mount, inotify, messages, signals and child processes
 *      supervise/  runs a user's command, forwards signals and the terminal, and terminates it
 *      install/    renders, checks and installs a local copy, and rolls it back
 *      publish/    stores a value by compare-and-set, and keeps its history
 *
 * Most functions that return an int return 0 or -errno. Times come from clock_boot_ms.
 */
#include <stdbool.h>

#include "ctl/base/program.h"

/* Returns true if `follow --once` should leave the local file (--to) alone, because a running
 * follower is in the middle of a reload. This function does not access the mount, since a rollback
 * must work without the mount. */
bool ctl_follow_yields(const struct ctl_options *o);

/* Each of these functions runs one subcommand and returns its exit status. */
int ctl_follow(const struct ctl_options *o);
int ctl_wait(const struct ctl_options *o);
int ctl_publish(const struct ctl_options *o);
int ctl_lock(const struct ctl_options *o);
int ctl_register(const struct ctl_options *o);
int ctl_enqueue(const struct ctl_options *o);
int ctl_consume(const struct ctl_options *o);
int ctl_barrier(const struct ctl_options *o);
int ctl_status(const struct ctl_options *o);
int ctl_check(const struct ctl_options *o);

/* Receives the exit status that `zkfsctl status` would have for one mount, and the mount's health
 * with its reason, such as "stale: connecting". */
typedef void (*ctl_health_fn)(void *arg, const char *path, int status, const char *health);
/* Probes the mounts as `zkfsctl status` does, and calls fn for each. If there is no mount, or if
 * the probes cannot be started, prints the cause and returns false. */
bool ctl_status_each(const struct ctl_options *o, ctl_health_fn fn, void *arg);

#endif
