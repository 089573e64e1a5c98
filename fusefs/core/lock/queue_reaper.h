/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_QUEUE_REAPER_H
#define FUSEFS_CORE_LOCK_QUEUE_REAPER_H

/*
 * Deletes the empty queues of files' locks. The last lock in a queue deletes it. If that lock's host has crashed, the server does,
 * because the queue is a container. ZooKeeper 3.4 has no containers, so there the end of a lock also deletes the other empty queues
 * in its directory, at most once a minute.
 */
#include <stdint.h>

struct core;

enum { QUEUE_REAPER_DIRS = 64 };

/* The directories that were searched last, by the hash of their paths. Starts as all 0. */
struct queue_reaper {
    struct queue_reaper_dir {
        uint64_t hash;
        int64_t next_ms; /* monotonic */
    } dirs[QUEUE_REAPER_DIRS];
};

/* Deletes the queue at this path if it is empty, and a mount has made it. */
void queue_reaper_delete(struct core *core, const char *queue);
/* Does that for the queues beside it, if the server does not. */
void queue_reaper_search(struct core *core, const char *queue);

#endif
