/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_LISTING_H
#define FUSEFS_CORE_TREE_LISTING_H

/*
 * The names in one directory, sorted. A listing that somebody else holds too is never changed: an open
 * directory keeps the one it started with.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct listing {
    unsigned refs;
    uint64_t saved_id; /* its number in the takeover state; 0: none, or changed since */
    size_t count;
    size_t cap;
    char **names;        /* owned, ascending by strcmp */
    size_t lock_entries; /* children that are not listed, since they are places in a lock's queue */
    bool is_lock_traffic; /* nothing else has changed since it was read last */
    /* Hints, which are checked before use, and which change in a shared listing too. */
    size_t last_index; /* that listing_index has returned */
    uint64_t *
        node_ids; /* owned, or NULL; of an inode that has had each name, or 0; see inode_find_entry */
};

/* Returns a listing of copies of the names, given in any order, with one reference; NULL without memory. The names of lock
 * queues are left out. */
struct listing *listing_new(const char *const *names, size_t count);
struct listing *listing_ref(struct listing *l);
/* Gives a reference back. NULL is fine. */
void listing_unref(struct listing *l);
/* Returns the index of the name, or of the first one after it. Searches in ascending order take constant time each. */
size_t listing_index(const struct listing *l, const char *name);
bool listing_has(const struct listing *l, const char *name);
/* Adds one name to *l, which is replaced by a copy if it is shared. No effect if it is there already. False without memory:
 * *l is as it was. */
bool listing_add(struct listing **l, const char *name);
/* Whether both have the same names. */
bool listing_is_equal(const struct listing *a, const struct listing *b);
/* Removes one name, in the same way as listing_add. */
bool listing_remove(struct listing **l, const char *name);

/* Calls on_removed for each name only in old and on_added for each only in now, in name order. */
void listing_diff(const struct listing *old, const struct listing *now,
                  void (*on_removed)(void *arg, const char *name),
                  void (*on_added)(void *arg, const char *name), void *arg);

#endif
