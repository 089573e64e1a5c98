/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_QUEUE_REAPER_H
#define FUSEFS_CORE_LOCK_QUEUE_REAPER_H

/*
 * Deletes the empty queue znodes that file locks leave behind. Normally the last lock in a queue
 * deletes the queue. If that lock's host has crashed, the server deletes the queue, which is a
 * container znode. ZooKeeper 3.4 has no containers. With that version, the mount searches a queue's
 * directory for other empty queues when a lock ends, normally at most once a minute for each
 * directory.
 */
#include <stdint.h>

struct core;

enum { QUEUE_REAPER_DIRS = 64 };

/* Remembers which directories were recently searched for empty lock queues, indexed by the hash of
 * their paths. Initialise it with zeros. */
struct queue_reaper {
    struct queue_reaper_dir {
        uint64_t hash;
        int64_t next_ms; /* monotonic time at which the directory may be searched again */
    } dirs[QUEUE_REAPER_DIRS];
};

/* Deletes the lock queue at this path if it is empty and was created by a zkfs mount. */
void queue_reaper_delete(struct core *core, const char *queue);
/* Deletes a limited number of empty lock queues in the directory that contains `queue`, unless that
 * directory was searched recently. This is done only if the mount has connected to a ZooKeeper 3.4
 * server, because later versions delete empty queues themselves. */
void queue_reaper_search(struct core *core, const char *queue);

#endif
