/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_DISK_CACHE_H
#define FUSEFS_CACHE_DISK_CACHE_H

/*
 * -o cache_dir: a copy of the tree on the local disk, which replies to the core's reads during an outage. It sits between the
 * core and zkc, and shares the mount's session.
 *
 *      connected    watch events --> mirror.h --> reads of its own --> cache_db.h
 *      outage       the core's reads with ZKC_CACHED <---------------- cache_db.h
 *
 * Only its own thread uses the disk. Any thread may call, without the core's lock unless noted. A NULL cache is that of a mount
 * without the option, and does nothing.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/base/ensemble.h"

struct disk_cache;
struct security;
struct zk_request;
struct zkc;

/* The pointers are borrowed for the life of the cache. */
struct disk_cache_options {
    const char *dir;   /* NULL: no cache */
    const char *paths; /* separated by colons; NULL: the whole tree */
    int max_bytes;
    int recheck_time_ms; /* 0: never */
    bool is_successor;   /* the daemon takes a running mount over */
    const char *mountpoint;
    const char *hosts;
    const struct security *security;
};

/* Both are called on the cache's thread, for a request that it has taken. */
struct disk_cache_callbacks {
    zkc_done_fn reply;                           /* arg is the request */
    void (*send)(struct zk_request *zk_request); /* a server has answered meanwhile */
};

struct disk_cache_info {
    const char *state; /* "none", "updating", "current", "stale", "serving" */
    int64_t
        synced_ms; /* wall-clock time at which the copy was last known to be current; 0: there is none */
    size_t bytes; /* of the last pass, as they count towards cache_max */
};

/* Borrows zkc. *out is NULL without a directory. 0, or -errno after logging that the directory is unfit, or
 * that the daemon of another mount point uses it. It waits some seconds for a daemon that is exiting. A successor neither waits nor fails for that. */
int disk_cache_new(const struct disk_cache_options *options, struct zkc *zkc,
                   const struct disk_cache_callbacks *callbacks, struct disk_cache **out);
/* Starts the thread. 0 or -errno. */
int disk_cache_start(struct disk_cache *c);
/* Stores the last changes if that takes less than timeout_ms, else the withdrawals, and ends the thread. Call it before zkc_stop. */
void disk_cache_stop(struct disk_cache *c, int timeout_ms);
/* Call it after zkc_stop. */
void disk_cache_free(struct disk_cache *c);

/* No server has answered at the start: serves the copy without waiting for the session timeout. Waits until the copy is verified,
 * and returns whether there is one. */
bool disk_cache_boot(struct disk_cache *c);
/* Whether reads go to the copy in this state of the session. Takes no lock. */
bool disk_cache_is_serving(const struct disk_cache *c, const struct zkc_state *state);

/* Takes a request of the core instead of zkc, if it is a read that must not wait for a server now. */
bool disk_cache_take(struct disk_cache *c, struct zk_request *zk_request);
/* Sees zkc's reply to a request of the core. True: the read has failed for lack of a server, and the cache takes it. */
bool disk_cache_on_reply(struct disk_cache *c, struct zk_request *zk_request,
                         const struct zkc_result *result);
void disk_cache_on_watch(struct disk_cache *c, int type, const char *path);
/* Takes the place of disk_cache_on_watch for new data or names in a quiet directory, which can wait for the next recheck. */
void disk_cache_on_quiet_change(struct disk_cache *c, const char *path);
void disk_cache_on_child(struct disk_cache *c, int type, const char *dir, const char *name);
/* Returns the event for the core. Replies from the copy have left no watches, so the next connection is a ZKC_NEW_SESSION, and no
 * such reply follows it. */
enum zkc_event disk_cache_on_session(struct disk_cache *c, enum zkc_event event);

/* False without a cache. */
bool disk_cache_get_info(struct disk_cache *c, struct disk_cache_info *out);

#endif
