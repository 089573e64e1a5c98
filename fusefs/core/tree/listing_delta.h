/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_LISTING_DELTA_H
#define FUSEFS_CORE_TREE_LISTING_DELTA_H

/*
 * A listing delta holds the names that were created or deleted since a directory was last listed,
 * as reported by the directory's recursive watch. The cversion in the directory's Stat shows
 * whether the delta is complete. If it is, the mount can update the listing without a getChildren.
 * In this example, two events account for a cversion of 9, but not of 10:
 *
 *      listed: a b c, cversion 7 --- b deleted, d created --+--> cversion 9: a c d
 *                                                           +--> cversion 10: an event is
 *                                                                missing, so list again
 *
 * The znodes that implement locks are counted but not kept, because no listing shows them.
 */
#include <stdbool.h>
#include <stddef.h>

/* The most names that a delta keeps. After more changes, the directory has to be listed again. */
enum { LISTING_DELTA_KEPT_MAX = 100 };

struct listing_delta_item {
    char *name; /* owned */
    bool has_come;
};

struct listing_delta {
    size_t changes; /* the number of changes reported so far, including those not kept */
    struct listing_delta_item kept[LISTING_DELTA_KEPT_MAX];
    size_t count; /* the number of items in `kept` */
    bool is_cut;  /* more names have changed than fit into `kept` */
};

/* Records that the name was created (has_come is true) or deleted. Returns true if the change can
 * show in a listing, and false for the hidden znode of a lock. If *n is NULL, the function
 * allocates the delta, which listing_delta_clear frees. */
bool listing_delta_add(struct listing_delta **n, const char *name, bool has_come);
/* Frees the delta, and sets *n to NULL. */
void listing_delta_clear(struct listing_delta **n);
/* Returns true if the delta is not NULL and holds every changed name, because the limit
 * LISTING_DELTA_KEPT_MAX has not been exceeded. */
bool listing_delta_is_complete(const struct listing_delta *n);
/* Returns true if the item at this index is superseded by a later item with the same name. */
bool listing_delta_is_outdated(const struct listing_delta *n, size_t index);

#endif
