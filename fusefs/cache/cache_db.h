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

/* Locks the directory and verifies the copy in it. Returns 0, or -errno with *error: -EWOULDBLOCK if another process has the lock.
 * An unusable copy is no failure: it is ignored, and *error says why. */
int cache_db_open(const struct cache_db_setup *setup, struct cache_db **out, char **error);
/* db may be NULL. */
void cache_db_close(struct cache_db *db);

/* The wall-clock time at which the copy was last known to be current; 0: there is no copy. */
int64_t cache_db_synced_ms(const struct cache_db *db);

/* Applies a list of struct mirror_change atomically and durably. is_whole: they replace the copy, as the first ones must if there is
 * none. 0, or -EIO with *error; close the database then. */
int cache_db_commit(struct cache_db *db, const struct list *changes, bool is_whole,
                    int64_t synced_ms, char **error);

/* Calls done once with what the ensemble replied to this read, or with ZKC_OFFLINE if the copy does not tell. 0, or -EIO with
 * *error and without that call; close the database then. */
int cache_db_read(struct cache_db *db, enum mirror_read_kind kind, const char *path,
                  zkc_done_fn done, void *arg, char **error);

#endif
