/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_RENAMES_H
#define FUSEFS_CORE_NOTIFY_RENAMES_H

/*
 * Detects which pairs of queued changes are the two ends of a rename on another host, so that
 * inotify can report them as a move. Two changes form a rename if one transaction made both
 * (deletion_record.h) and the files have the same bytes.
 *
 * For example, a transaction that creates b and deletes a is reported as a move of a to b. So is a
 * transaction that sets an existing b and deletes a. If this mount has never seen a, it reports
 * that an unknown file was moved to b.
 *
 * The mount may not know of the second change yet when the first is due to be reported. The first
 * change therefore waits briefly while directory listings and new names are still being read.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"
#include "fusefs/core/notify/backups.h"
#include "fusefs/core/tree/cache.h"

struct core;
struct inode;

/* The longest time for which the first change of a possible rename waits for the second. */
enum { RENAMES_WAIT_MS = 200 };

/* A queued change that may be one end (the source or the target) of a rename. It is embedded in its
 * notification. */
struct rename_end {
    struct list link; /* in renames.queued */
    /* The changed inode, borrowed from the notification. It is NULL if the notification is not for
     * a creation, a deletion or a data change. */
    struct inode *inode;
    enum change change; /* CHANGE_CREATED, CHANGE_DELETED or CHANGE_DATA */
    int64_t queued_ms;  /* monotonic time at which the change was queued */
    int64_t awaited_ms; /* monotonic time at which renames_await_backup first delayed the change */
    int awaits;         /* how often renames_await_backup has delayed the change */
    bool is_told;       /* the change has already been reported as part of a rename */
};

struct renames {
    struct list queued; /* struct rename_end, oldest first */
    struct recent_changes recent;
};

void renames_init(struct renames *all);

/* Queues a change of the inode as a possible end of a rename. To dequeue it, call list_remove on
 * e->link. */
void renames_add(struct core *core, struct rename_end *e, struct inode *inode, enum change change);

/* Returns the queued change that forms a rename together with e, or NULL. e must be the oldest
 * queued change. */
struct rename_end *renames_find_other(const struct core *core, const struct rename_end *e);

/* Returns the monotonic time until which e, the oldest queued change, should wait for the other end
 * of a possible rename. Returns 0 if it need not wait. */
int64_t renames_wait_ms(const struct core *core, const struct rename_end *e);

/* Returns true if e, the oldest queued change, should be delayed once more. The delay lets the
 * mount find out whether another host has renamed the file to a backup while saving it
 * (backups.h). */
bool renames_await_backup(struct core *core, struct rename_end *e);

/* Returns true if the inode is a persistent znode that is not a directory, and whose Stat is known.
 * A mount can rename such a file. Symbolic links and special files count too. */
bool renames_is_plain_file(const struct inode *inode);
/* Returns true if the two files have the same bytes. Unless both values are cached, it compares
 * only their lengths. */
bool renames_has_same_bytes(const struct inode *a, const struct inode *b);

/* Returns true if the file seems to have got its current contents by a rename onto its existing
 * znode, even if the source of the rename is unknown. The evidence is that one transaction has both
 * written the file and made the latest known deletion in the file's directory. */
bool renames_is_moved_in(const struct inode *inode);

#endif
