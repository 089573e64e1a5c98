/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_EVICTION_H
#define FUSEFS_CORE_NOTIFY_EVICTION_H

/*
 * Evicts unused znodes from the mount's cache, so that a nightly find or updatedb does not leave
 * two watches per znode on the servers. Only the kernel knows which dentries are in use, and it
 * keeps unused dentries until memory is short.
 *
 * Eviction therefore runs in rounds, one per idle_time=. Unless the cache is small and has nothing
 * to evict, a round makes the kernel drop every dentry that is not pinned by an open file, an
 * inotify watch, a working directory or a mount. This module keeps the inodes of those dentries for
 * one more round, during which a lookup needs no ZooKeeper request. An inode that has not been
 * looked up by then is freed, and unwatch.h removes its watches.
 *
 * While the cache has at most EVICTION_KNOWN_MAX znodes, only those that change often without being
 * used are evicted (refetch_is_busy). A larger cache keeps up to EVICTION_KNOWN_MAX of the most
 * recently used files with cached values, so that they can be read during an outage.
 *
 * ACTION_SHRINK needs privileges. In an ordinary user's mount, dentries therefore stay until the
 * kernel drops them by itself.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct core;
struct inode;

enum { EVICTION_KNOWN_MAX = 10000 };

struct eviction {
    /* The phase of the current eviction round, which is spread over many calls of mount_step. */
    enum { EVICTION_RESTING, EVICTION_RELEASING, EVICTION_HOLDING } phase;
    /* The monotonic time at which eviction next has work, or INT64_MAX if eviction is off. */
    int64_t due_ms;
    struct inode **held; /* owned; holds a reference to each inode */
    size_t count;
    size_t cap;
    /* In EVICTION_RELEASING, the number of entries at the start of `held` that the previous round
     * added. */
    size_t old_count;
    size_t next; /* the index in `held` of the next old entry to release */
    /* In EVICTION_HOLDING, the inode after which the walk over all inodes continues, or NULL to
     * start at the first inode. Holds a reference. */
    struct inode *last;
    bool is_full; /* the cache had more than EVICTION_KNOWN_MAX inodes when this round began */
    bool has_trim_timer;
    size_t peak_znodes; /* the most znodes that have used memory since the heap was last trimmed */
};

/* Schedules the next eviction round for idle_time= from now, unless eviction is off. */
void eviction_start(struct core *core);

/* Performs the next small part of the cache eviction, if one is due. Call it on a notifier thread,
 * while the helper process that raises inotify events is idle. */
void eviction_run(struct core *core);

/* Schedules the return of free heap memory to the system, once closed files or forgotten znodes
 * have freed enough of it. A cache that forgets znodes as fast as it learns new ones is not
 * trimmed, because it reuses the memory. Call it at the end of each call of mount_step. */
void eviction_trim(struct core *core);

/* Stops eviction. The inodes that it still holds are freed later, together with the inode table. */
void eviction_stop(struct core *core);

#endif
