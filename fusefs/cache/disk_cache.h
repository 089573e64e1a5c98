/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_DISK_CACHE_H
#define FUSEFS_CACHE_DISK_CACHE_H

/*
 * The disk cache (-o cache_dir) keeps a copy of the ZooKeeper tree on the local disk, and serves
 * the mount's reads from that copy during an outage. It sits between the mount's core and the
 * ZooKeeper client (zkc), and shares the mount's session.
 *
 *      connected    watch events --> mirror.h --> the cache's own reads --> cache_db.h
 *      outage       the core's reads with ZKC_CACHED <--------------------- cache_db.h
 *
 * Only the cache's own thread accesses the database. Any thread may call these functions, but must
 * not hold the core's lock unless a comment allows it. A mount without the option has a NULL cache,
 * for which the functions do nothing, except where noted.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/base/ensemble.h"

struct disk_cache;
struct security;
struct zk_request;
struct zkc;

/* The settings of a disk cache. The pointers are borrowed, and must stay valid until the cache is
 * freed. */
struct disk_cache_options {
    const char *dir;   /* the cache directory; NULL disables the cache */
    const char *paths; /* the subtrees to cache, separated by colons; NULL for the whole tree */
    int max_bytes;
    /* The interval at which a batch of cached znodes is rechecked. If it is 0, only one znode a
     * minute is rechecked. */
    int recheck_time_ms;
    int tree_watch;    /* the number of entries that makes a directory large (mirror.h), or 0 */
    bool is_successor; /* this daemon takes over a running mount from an earlier daemon */
    const char *mountpoint;
    const char *hosts;
    const struct security *security;
};

/* The cache's thread calls one of these functions to complete a request that the cache has taken
 * over from the ZooKeeper client. */
struct disk_cache_callbacks {
    zkc_done_fn reply; /* delivers the reply; its arg is the struct zk_request */
    /* Sends the request to ZooKeeper after all, because the session has reconnected. */
    void (*send)(struct zk_request *zk_request);
};

struct disk_cache_info {
    const char *state; /* "none", "updating", "current", "stale", "serving" */
    /* The wall-clock time at which the cached tree was last known to be current, or 0 if no tree
     * is cached. */
    int64_t synced_ms;
    size_t bytes; /* size of the cached tree after the last update, as counted for cache_max */
    bool is_too_large; /* the tree has exceeded cache_max, and has not been stored since */
};

/*
 * Creates the disk cache, which borrows zkc. Sets *out to NULL if no cache directory is configured.
 * Returns 0, or logs an error and returns -errno if the directory is unsuitable or the daemon of
 * another mount point is using it.
 *
 * If the directory is locked, waits a few seconds in case the holder is exiting. A daemon that
 * takes over a running mount neither waits for the lock nor fails because of it.
 */
int disk_cache_new(const struct disk_cache_options *options, struct zkc *zkc,
                   const struct disk_cache_callbacks *callbacks, struct disk_cache **out);
/* Starts the cache's thread. Returns 0 or -errno. */
int disk_cache_start(struct disk_cache *c);
/* Stores the pending changes and stops the cache's thread. If the changes cannot be read, or
 * reading them takes longer than timeout_ms, stores only the deletions and ACL changes. Call this
 * before zkc_stop. */
void disk_cache_stop(struct disk_cache *c, int timeout_ms);
/* Frees the cache. Call this after zkc_stop. */
void disk_cache_free(struct disk_cache *c);

/* Makes the cache serve reads at once, without waiting for the session timeout. Call this if no
 * server has responded at startup. Blocks until the cached tree has been verified, and returns true
 * if it can be served. */
bool disk_cache_boot(struct disk_cache *c);
/* Returns true if reads are served from the disk cache in this state of the session. Takes no lock,
 * so the caller may hold the core's lock. */
bool disk_cache_is_serving(const struct disk_cache *c, const struct zkc_state *state);

/* Offers a request to the cache before it is sent to ZooKeeper. Returns true if the cache takes the
 * request over, which it does for reads without ZKC_PATIENT while disk_cache_is_serving is true. */
bool disk_cache_take(struct disk_cache *c, struct zk_request *zk_request);
/* Lets the cache inspect the reply to one of the mount's requests, before the mount's core receives
 * the reply. Returns true if the cache takes the request over. It does so for a read with
 * ZKC_CACHED that failed because no server was reachable, provided that the cache has a tree that
 * it may serve. */
bool disk_cache_on_reply(struct disk_cache *c, struct zk_request *zk_request,
                         const struct zkc_result *result);
void disk_cache_on_watch(struct disk_cache *c, int type, const char *path);
/* Call this instead of disk_cache_on_watch if the event reports new data or children in a directory
 * that has the attribute user.zk.quiet. The cache does not read such a change at once, but at its
 * next periodic recheck. c must not be NULL. */
void disk_cache_on_quiet_change(struct disk_cache *c, const char *path);
void disk_cache_on_child(struct disk_cache *c, int type, const char *dir, const char *name);
/* Receives the events of zkc's callback on_entry. */
void disk_cache_on_entry(struct disk_cache *c, int type, const char *dir, const char *name);
/* Notifies the cache of a session event, and returns the event to pass on to the core. Replies from
 * the disk cache set no watches, so after any such reply the next connection is reported as
 * ZKC_NEW_SESSION. No reply from the disk cache is delivered after that event. */
enum zkc_event disk_cache_on_session(struct disk_cache *c, enum zkc_event event);

/* Fills in *out with the cache's status. Returns false if the mount has no disk cache. */
bool disk_cache_get_info(struct disk_cache *c, struct disk_cache_info *out);

#endif
