/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_RENAMES_H
#define FUSEFS_CORE_NOTIFY_RENAMES_H

/*
 * Finds out which of the changes that watchers are to hear of are the two ends of a rename. One txn has made both
 * (deletion_record.h), and the bytes are the same. What tells of the second end may still be on its way when the first one is
 * to be announced: so that waits for the names that are being read, for a moment.
 *
 *      elsewhere                         here, queued            announced
 *      create b, delete a   in one txn   a deleted, b created    a moved to b
 *      set b, delete a      in one txn   b changed, a deleted    a moved to b, which it replaces
 *      set b, delete c      ... and c was not seen: b changed    something moved to b
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"
#include "fusefs/core/notify/backups.h"
#include "fusefs/core/tree/cache.h"

struct core;
struct inode;

/* How long the first end waits for the other one, at most. */
enum { RENAMES_WAIT_MS = 200 };

/* One change that is queued; embedded in its notification. */
struct rename_end {
    struct list link; /* in renames.queued */
    /* borrowed of the notification; NULL: the notification is of no such change */
    struct inode *inode;
    enum change change; /* CHANGE_CREATED, CHANGE_DELETED or CHANGE_DATA */
    int64_t queued_ms;  /* monotonic */
    int64_t awaited_ms; /* monotonic time of the first of the */
    int awaits;         /* calls of renames_await_backup that made it wait */
    bool is_told;       /* with the other end */
};

struct renames {
    struct list queued; /* struct rename_end, oldest first */
    struct recent_changes recent;
};

void renames_init(struct renames *all);

/* Queues a change of the inode. list_remove takes it out again. */
void renames_add(struct core *core, struct rename_end *e, struct inode *inode, enum change change);

/* Returns the other end of the rename that the oldest change is one of, or NULL. */
struct rename_end *renames_find_other(const struct core *core, const struct rename_end *e);

/* Returns the monotonic time until which the oldest change is to wait for its other end, or 0 if it need not. */
int64_t renames_wait_ms(const struct core *core, const struct rename_end *e);

/* True: the oldest change waits once more, for the evidence of a save with a backup (backups.h). */
bool renames_await_backup(struct core *core, struct rename_end *e);

/* Whether a mount can rename it: it is a persistent file. */
bool renames_is_plain_file(const struct inode *inode);
/* Compares the bytes of two files, or their lengths unless both values are cached. */
bool renames_has_same_bytes(const struct inode *a, const struct inode *b);

/* Whether the file's present bytes came by a rename, of whatever. */
bool renames_is_moved_in(const struct inode *inode);

#endif
