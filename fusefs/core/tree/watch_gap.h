/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_WATCH_GAP_H
#define FUSEFS_CORE_TREE_WATCH_GAP_H

/*
 * A watch gap is a range of zxids during which a large directory's recursive watch was not set, so
 * that changes to its uncached files went unreported. The mount detects such a change when it next
 * reads the file's Stat, either in a rescan (rescan.h) or on behalf of a program.
 *
 * For example, if the mount is disconnected after zxid 7 and the watch is set again after zxid 9,
 * the changes with mzxid 8 and 9 were missed, and all others are reported.
 *
 * A directory has a list of gaps, oldest first. The last gap stays open until the watch is
 * restored.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"

struct listing;

struct watch_gap {
    struct list link;
    /* A counted reference to the directory's listing from before the gap. The mount reports any
     * name that is not in this listing as created. */
    struct listing *names;
    int64_t since_zxid;
    int64_t until_zxid; /* the last zxid of the gap, or INT64_MAX while the gap is open */
    /* An owned array that holds, for each name, the latest mzxid that watch_gap_take has reported.
     * It is NULL if the allocation failed. */
    int64_t *seen;
};

/* Starts a gap, which is a range of zxids in which changes may be missed, after since_zxid. If an
 * earlier gap is still open, it is merged into the new gap. */
void watch_gap_open(struct list *gaps, struct listing *names, int64_t since_zxid);

/* Ends the open gap (the range of zxids in which changes may be missed) at until_zxid, and returns
 * the gap. Returns NULL if no gap is open. A closed gap stays in the list, and remains in effect,
 * until it is freed. */
struct watch_gap *watch_gap_close(struct list *gaps, int64_t until_zxid);

/* Returns true if the mount has missed the change with this mzxid to the named file, because the
 * mzxid lies within one of the gaps. Normally returns true only once for each change, but may do so
 * again if memory has run out. */
bool watch_gap_take(struct list *gaps, const char *name, int64_t mzxid);

/* Returns the zxid after which the oldest range of missed changes in `gaps` begins, or 0 if the
 * list is empty. */
int64_t watch_gap_oldest(const struct list *gaps);

/* Removes the gap from its list, and frees it. */
void watch_gap_free(struct watch_gap *gap);
void watch_gap_free_all(struct list *gaps);

#endif
