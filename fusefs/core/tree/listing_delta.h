/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_LISTING_DELTA_H
#define FUSEFS_CORE_TREE_LISTING_DELTA_H

/*
 * The names that were created or deleted since a directory was listed, as its recursive watch reports them. The cversion in
 * its Stat shows whether the delta is complete, which saves a getChildren.
 *
 *      listed: a b c, cversion 7 --- b deleted, d created ---> cversion 9: a c d
 *                                                              cversion 10: an event is missing, so list again
 *
 * Lock entries are only counted, since no listing shows them.
 */
#include <stdbool.h>
#include <stddef.h>

/* More names are not kept, and the directory has to be read. */
enum { LISTING_DELTA_KEPT_MAX = 100 };

struct listing_delta_item {
    char *name; /* owned */
    bool has_come;
};

struct listing_delta {
    size_t changes; /* told so far */
    struct listing_delta_item kept[LISTING_DELTA_KEPT_MAX];
    size_t count; /* of these */
    bool is_cut;  /* there were more */
};

/* Notes that the name has come, or gone, and returns whether a listing may show the difference. *n is NULL at first;
 * listing_delta_clear frees it. */
bool listing_delta_add(struct listing_delta **n, const char *name, bool has_come);
/* Frees the delta, and sets *n to NULL. */
void listing_delta_clear(struct listing_delta **n);
/* Whether there are any, and all of them are kept. */
bool listing_delta_is_complete(const struct listing_delta *n);
/* Whether a later item than this one is of the same name. */
bool listing_delta_is_outdated(const struct listing_delta *n, size_t index);

#endif
