/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_EVICTION_H
#define FUSEFS_CORE_NOTIFY_EVICTION_H

/*
 * Lets go of znodes that nobody uses, so that a nightly find or updatedb does not leave two watches a znode at the
 * servers for good. Only the kernel knows what is used: it keeps every name that was ever looked up until it needs the
 * memory, and answers for it without asking us. So once in idle_time= it is made to drop the names that no process
 * holds, by an open file, an inotify watch, a working directory or a mount. Here they are held for one more
 * round, in which whoever uses them all the same finds them again without a request to the ensemble:
 *
 *      looked up --> known to the kernel --round--> held here --round--> freed; unwatch.h removes the watches
 *                            ^                          |
 *                            +------ looked up again ---+
 *
 * Up to EVICTION_KNOWN_MAX znodes all stay known. Beyond, as many files stay as have their bytes cached, for a time without a
 * server. ACTION_SHRINK needs a privilege: in an ordinary user's mount the names stay until the kernel drops them.
 */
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
    size_t next; /* EVICTION_RELEASING: index of the first one that has not been looked at */
    size_t kept; /* ... and how many before it stay */
    struct inode *
        last; /* referenced; EVICTION_HOLDING: where the walk through all inodes goes on; NULL: at the first */
};

/* Sets the time of the first round. */
void eviction_start(struct core *core);

/* Takes the next step of a round, if one is due. For the teller's steps. */
void eviction_run(struct core *core);

/* Ends the rounds. What is held goes with the inode table. */
void eviction_stop(struct core *core);

#endif
