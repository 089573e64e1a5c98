/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_REFRESH_PLAN_H
#define FUSEFS_CORE_TREE_REFRESH_PLAN_H

/*
 * Decides which ZooKeeper reads are needed to bring a cached znode up to date, given an event and
 * the znode's cached state. The caller passes the resulting plan to fetch_planned.
 *
 *      watch event, reply, new session or local write
 *          --> refresh_plan_...(inode) --> struct refresh_plan --> fetch_planned
 */
#include <stdbool.h>
#include <stdint.h>

#include "fusefs/core/tree/inode.h"

/* A znode's value of up to this size is fetched before any program reads it. The value is fetched
 * when the file is first accessed. While the kernel knows the file, the value is normally fetched
 * again after a change, because programs are likely to read the file when they get the inotify
 * event. */
enum { REFRESH_EAGER_BYTES = 65536 };

/* Changes made through this mount that are less than this many milliseconds apart count as one
 * burst, called a run; see refetch.h. */
enum { REFRESH_RUN_MS = 20 };

/* The longest delay before a changed directory is listed again. */
enum { REFRESH_RELIST_PAUSE_MS_MAX = 1000 };

/* The type of a watch event. */
enum refresh_trigger {
    REFRESH_DATA_SET,
    REFRESH_CHILDREN_CHANGED,
    REFRESH_DELETED,
    REFRESH_CREATED
};

/* The reads to send for one znode. Each read sets a watch, except for the read of the ACL. */
struct refresh_plan {
    bool value; /* read the data, which comes with the Stat */
    bool stat;  /* read only the Stat */
    /* After the Stat, also read the data if it has changed and is worth transferring. */
    bool value_if_changed;
    bool children; /* read the names of the children */
    /* True if the listing is to be updated from the changes recorded in inode->dir.delta, instead
     * of by a getChildren. The directory's Stat must confirm that no change is missing. */
    bool children_by_delta;
    bool perms; /* read the ACL */
    /* True if the reply with the data or the Stat may make further reads necessary; see
     * refresh_plan_after_answer. */
    bool leads_on;
    bool is_of_names;      /* the reads may reveal created or deleted names; see renames.h */
    int children_delay_ms; /* how long to wait before reading the names of the children */
};

/* Returns the reads for a caller that needs to know everything about the znode. */
struct refresh_plan refresh_plan_at_first(const struct inode *inode);
/* Returns true if the znode's data is worth fetching after a change, and false if the Stat is
 * enough. */
bool refresh_plan_wants_value(const struct inode *inode);
/* Returns the follow-up reads that are needed after a first read has shown that the znode exists.
 * This applies if the first read's plan had refresh_plan.leads_on set. */
struct refresh_plan refresh_plan_after_answer(const struct inode *inode);
/* Updates the inode's watch state after a watch has fired, and returns the reads that are
 * needed. */
struct refresh_plan refresh_plan_after_watch(struct inode *inode, enum refresh_trigger trigger,
                                             int64_t now_ms);
/* Returns the read that refreshes an outdated listing. */
struct refresh_plan refresh_plan_relist(const struct inode *dir, int64_t now_ms);
/* Compares the cached state with a Stat that was read although no watch had fired, and returns the
 * reads that are needed. `now` is that Stat, or NULL if the znode does not exist or may not be
 * read. */
struct refresh_plan refresh_plan_after_stat(struct inode *inode, const struct Stat *now,
                                            int64_t now_ms);
/* Returns true if the Stat shows a change that has not fired the inode's watches. A server sends
 * an event before any reply that shows its change, so the server has withheld that event. */
bool refresh_plan_has_missed(const struct inode *inode, const struct Stat *now);
/* Returns the reads for a znode that the mount may read again. None of its watches is trusted. */
struct refresh_plan refresh_plan_after_denial(struct inode *inode, int64_t now_ms);
/* Returns the reads that revalidate a znode that was cached in an earlier session. It leaves out
 * the reads that a program has already caused in the new session. */
struct refresh_plan refresh_plan_after_session(const struct inode *inode);
/* Returns the reads that an inode still needs when it leaves the queue of background reads. The
 * inode was queued because its name was newly listed, or because of watch events. */
struct refresh_plan refresh_plan_after_wait(const struct inode *inode, int64_t now_ms);
/* Returns the reads that set the watches again on a znode that this mount has changed or
 * created. */
struct refresh_plan refresh_plan_after_own_change(const struct inode *inode);

/* Records that this mount has changed the znode, or has created or deleted a file in it. Returns
 * true if the previous such change was less than REFRESH_RUN_MS ago. */
bool refresh_plan_note_own_change(struct inode *inode, int64_t now_ms);

#endif
