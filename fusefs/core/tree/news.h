/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_NEWS_H
#define FUSEFS_CORE_TREE_NEWS_H

/*
 * Names that have come to a directory or gone from it since its names were read, as the watch of a tree tells of them, one
 * by one. ZooKeeper counts such changes in the directory's Stat (cversion): so a look at that says whether these are all,
 * and the names need not be read again.
 *
 *      read: a b c, cversion 7 --- b gone, d come ---> the Stat says 9: a c d
 *                                                      the Stat says 10: something was missed, and the names are read
 *
 * Places in a lock's queue are counted only, since no listing shows them.
 */
#include <stdbool.h>
#include <stddef.h>

/* More names are not kept, and the directory has to be read. */
enum { NEWS_KEPT_MAX = 100 };

struct news_item {
    char *name; /* owned */
    bool has_come;
};

struct news {
    size_t changes; /* told so far */
    struct news_item kept[NEWS_KEPT_MAX];
    size_t count; /* of these */
    bool is_cut;  /* there were more */
};

/* Notes that the name has come, or gone, and returns whether a listing may show the difference. *n is NULL at first;
 * news_clear frees it. */
bool news_add(struct news **n, const char *name, bool has_come);
/* Frees the news, and sets *n to NULL. */
void news_clear(struct news **n);
/* Whether there are any, and all of them are kept. */
bool news_are_kept(const struct news *n);
/* Whether a later item than this one is of the same name. */
bool news_is_outdated(const struct news *n, size_t index);

#endif
