/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_EVICTION_H
#define FUSEFS_CORE_NOTIFY_EVICTION_H

/*
 * Cache eviction, so that a nightly find or updatedb does not leave two watches per znode at the servers. Only the kernel
 * knows which dentries are in use, and it keeps unused ones until memory is short. So once per idle_time= it is made to drop
 * those that no open file, inotify watch, working directory or mount pins. Their inodes are kept for one more round, in which
 * a lookup needs no request:
 *
 *      looked up --> known to the kernel --round--> held here --round--> freed; unwatch.h removes the watches
 *                            ^                          |
 *                            +------ looked up again ---+
 *
 * Up to EVICTION_KNOWN_MAX znodes, only busy ones are evicted (refetch.h). Beyond that, as many files with cached values stay
 * for offline reads, the most recently used ones.
 * ACTION_SHRINK needs privileges: in an ordinary user's mount, dentries stay until the kernel drops them.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct core;
struct inode;

enum { EVICTION_KNOWN_MAX = 10000 };

struct eviction {
    /* a round takes many steps */
    enum { EVICTION_RESTING, EVICTION_RELEASING, EVICTION_HOLDING } phase;
    int64_t due_ms;      /* monotonic; of the next step; INT64_MAX: there are no rounds */
    struct inode **held; /* owned; each referenced */
    size_t count;
    size_t cap;
    size_t old_count; /* EVICTION_RELEASING: the first so many are of the previous round */
    size_t next;      /* ... and this many of those have been released */
    /* referenced; EVICTION_HOLDING: where the walk through all inodes goes on; NULL: at the first */
    struct inode *last;
    bool is_full; /* this round began with more than EVICTION_KNOWN_MAX */
    bool has_trim_timer;
};

/* Sets the time of the first round. */
void eviction_start(struct core *core);

/* Takes the next step of a round, if one is due. For a notifier thread, while the helper is idle. */
void eviction_run(struct core *core);

/* Has the heap trimmed once closed files have freed much of it. For the end of each step. */
void eviction_trim(struct core *core);

/* Ends the rounds. What is held goes with the inode table. */
void eviction_stop(struct core *core);

#endif
