/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_WATCH_GAP_H
#define FUSEFS_CORE_TREE_WATCH_GAP_H

/*
 * The files that may have changed without a word while the mount had no connection, in a directory of too many to know each.
 * Whoever is the first to read a file's Stat afterwards finds out: the search of rescan.h, or a program that looks at the file.
 *
 *      the connection ends     there is one again,        the file's Stat says:
 *      when all up to          and the tree is watched    mzxid 7 and less: it was told
 *      zxid 7 was told         from zxid 9 on             8, 9: it was missed       more: it is told
 *
 * A directory has a list of such gaps, oldest first. The last one is open until the tree is watched again.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"

struct listing;

struct watch_gap {
    struct list link;
    struct listing *names; /* counted; of before the gap: later ones are told as new */
    int64_t since_zxid;
    int64_t until_zxid; /* INT64_MAX: it is open */
    int64_t *seen; /* owned; for each name the latest mzxid that was taken; NULL without memory */
};

/* Opens a gap behind since_zxid. One that is still open becomes a part of it. */
void watch_gap_open(struct list *gaps, struct listing *names, int64_t since_zxid);

/* Ends the open gap and returns it, or NULL if there is none. It counts until it is freed. */
struct watch_gap *watch_gap_close(struct list *gaps, int64_t until_zxid);

/* Returns whether the file's change with that mzxid has fallen into a gap: once for each change. */
bool watch_gap_take(struct list *gaps, const char *name, int64_t mzxid);

/* Takes the gap out of its list, and frees it. */
void watch_gap_free(struct watch_gap *gap);
void watch_gap_free_all(struct list *gaps);

#endif
