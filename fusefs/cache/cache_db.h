/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_CACHE_DB_H
#define FUSEFS_CACHE_CACHE_DB_H

/*
 * The disk cache's directory and its SQLite database; docs/dev/disk-cache.md has the format. Every call may block on the
 * disk. One thread at a time. Each *error is one line that the caller frees.
 */
#include <stdbool.h>
#include <stdint.h>

#include "client/base/ensemble.h"
#include "fusefs/cache/mirror.h"

struct cache_db;
struct record;
struct security;

/* Borrowed for the life of the database. */
struct cache_db_setup {
    const char *dir;
    const char *hosts;
    const char *paths;
    const struct security *security;
};

/* Creates the directory if it is missing, and checks that it is private. 0 or -errno with *error; -EPERM if it is not. */
int cache_db_check_dir(const char *dir, char **error);

/* Returns a descriptor that holds the directory's lock, or -errno with *error. -EBUSY: the daemon of another mount point has it.
 * -EWOULDBLOCK: an earlier daemon of this one has it, or one that does not say. */
int cache_db_lock_dir(const char *dir, const char *mountpoint, char **error);
/* Whether a mount holds that lock. */
bool cache_db_is_in_use(const char *dir);

/* Verifies the copy in the directory, which the caller has locked. Returns 0, or -errno with *error. An unusable copy is no failure:
 * it is ignored, and *error says why. */
int cache_db_open(const struct cache_db_setup *setup, struct cache_db **out, char **error);
/* db may be NULL. */
void cache_db_close(struct cache_db *db);

/* The wall-clock time at which the copy was last known to be current; 0: there is no copy. */
int64_t cache_db_synced_ms(const struct cache_db *db);

/* Calls fn for each record, parents first. 0, or -EIO with *error; close the database then. */
int cache_db_each(struct cache_db *db,
                  void (*fn)(void *arg, const char *path, const struct record *r,
                             struct slice bytes),
                  void *arg, char **error);

/* Applies a list of struct mirror_change atomically and durably. If there is no copy, they become one. 0, or -EIO with *error; close
 * the database then. */
int cache_db_commit(struct cache_db *db, const struct list *changes, int64_t synced_ms,
                    char **error);
/* Applies those of the changes whose znodes the copy has, and keeps its time. It needs no free space. There must be a copy. 0, or
 * -EIO with *error; discard the copy then. */
int cache_db_withdraw(struct cache_db *db, const struct list *changes, char **error);
/* Deletes the file, usable or not. There is no copy afterwards, even after -EIO with *error. */
int cache_db_discard(struct cache_db *db, char **error);

/* The copy has no ephemerals. These are the ways to reply about a directory that had no other children. */
enum cache_db_ephemerals {
    CACHE_DB_EPHEMERALS_ABSENT,  /* it is empty */
    CACHE_DB_EPHEMERALS_UNKNOWN, /* ZKC_OFFLINE, for its listing and for names in it */
};

/* Calls done once with what the ensemble replied to this read, or with ZKC_OFFLINE if the copy does not tell. 0, or -EIO with
 * *error and without that call; close the database then. */
int cache_db_read(struct cache_db *db, enum mirror_read_kind kind, const char *path,
                  enum cache_db_ephemerals ephemerals, zkc_done_fn done, void *arg, char **error);

#endif
