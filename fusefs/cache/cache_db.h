/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_CACHE_DB_H
#define FUSEFS_CACHE_CACHE_DB_H

/*
 * Manages the disk cache's directory and its SQLite database, which holds a local copy of the
 * ZooKeeper tree. docs/dev/disk-cache.md describes the format.
 *
 * Every function may block on disk I/O. Only one thread at a time may use a database. A message
 * returned in *error is a single line, which the caller frees.
 */
#include <stdbool.h>
#include <stdint.h>

#include "client/base/ensemble.h"
#include "fusefs/cache/mirror.h"

struct cache_db;
struct record;
struct security;

/* The settings of a database. The pointers are borrowed, and must stay valid until the database is
 * closed. */
struct cache_db_setup {
    const char *dir;
    const char *hosts;
    const char *paths;
    const struct security *security;
};

/* Creates the cache directory if it is missing, and checks that it belongs to this user and that
 * other users cannot write to it. Returns 0, or -errno with a message in *error. The error is
 * -EPERM if the check fails. */
int cache_db_check_dir(const char *dir, char **error);

/* Locks the cache directory, and returns a descriptor that holds the lock. On failure, returns
 * -errno with a message in *error. -EBUSY means that the daemon of another mount point holds the
 * lock. -EWOULDBLOCK means that the holder is an earlier daemon of this mount point, or a process
 * that has not recorded its mount point. */
int cache_db_lock_dir(const char *dir, const char *mountpoint, char **error);
/* Returns true if a mount holds the lock on the cache directory. */
bool cache_db_is_in_use(const char *dir);

/* Opens and verifies the database in the cache directory, which the caller must have locked.
 * Returns 0, or -errno with a message in *error. If the database file is unusable, the function
 * ignores the file, returns 0, and gives the reason in *error. */
int cache_db_open(const struct cache_db_setup *setup, struct cache_db **out, char **error);
/* Closes the database and frees db, which may be NULL. */
void cache_db_close(struct cache_db *db);

/* Returns the wall-clock time at which the cached tree was last known to be current, or 0 if no
 * tree is cached. */
int64_t cache_db_synced_ms(const struct cache_db *db);

/* Calls fn for each stored znode, parents before their children. Returns 0, or -EIO with a message
 * in *error, in which case the caller must close the database. */
int cache_db_each(struct cache_db *db,
                  void (*fn)(void *arg, const char *path, const struct record *r,
                             struct slice bytes),
                  void *arg, char **error);

/* Applies a list of struct mirror_change to the database, atomically and durably. If no usable
 * database exists yet, creates it from these changes. Returns 0, or -EIO with a message in *error,
 * in which case the caller must close the database. */
int cache_db_commit(struct cache_db *db, const struct list *changes, int64_t synced_ms,
                    char **error);
/* Applies only the changes to znodes that are already in the database, and does not advance the
 * time at which the database was last current. This normally works even on a full disk. A usable
 * database must exist. Returns 0, or -EIO with a message in *error, in which case the caller must
 * call cache_db_discard. */
int cache_db_withdraw(struct cache_db *db, const struct list *changes, char **error);
/* Deletes the database file, whether or not it is usable. Returns 0, or -EIO with a message in
 * *error. In both cases db behaves afterwards as if no tree were cached. */
int cache_db_discard(struct cache_db *db, char **error);

/* Serves a read from the database. On success, calls done once and returns 0. done receives the
 * stored reply, or ZKC_OFFLINE if the database lacks the information. Ephemeral znodes are not
 * stored and may still exist, so that is also the reply about the entries of a directory whose
 * children were all ephemeral. On failure, returns -EIO with a message in *error, and does not call
 * done. The caller must then close the database. */
int cache_db_read(struct cache_db *db, enum mirror_read_kind kind, const char *path,
                  zkc_done_fn done, void *arg, char **error);

#endif
