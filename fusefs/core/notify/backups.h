/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_BACKUPS_H
#define FUSEFS_CORE_NOTIFY_BACKUPS_H

/*
 * Detects that another host has saved a file with a backup, that is, by renaming f to f.bak and
 * then creating a new f. This mount may read the directory only after both operations. It then
 * cannot determine which transaction deleted f, and so cannot recognize the rename in the usual way
 * (renames.h). Without this module, the mount would raise an inotify DELETE event, after which some
 * watchers stop watching the file.
 *
 * This module infers the rename from a sibling file that received the old file's bytes just before
 * the new file was created. If the mount has not cached both values, it requires instead that the
 * lengths are equal and that the two transactions are consecutive.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fusefs/core/tree/cache.h"

struct core;
struct inode;
struct rename_end;

/* Describes a recent remote change to a file. The entry can outlive both the inotify event and the
 * inode. */
struct recent_change {
    enum change change;
    int32_t len;
    uint64_t ino;
    uint64_t dir_ino;
    uint64_t path_hash;
    int64_t mzxid;
    int64_t queued_ms; /* monotonic time at which the change was queued */
};

enum { RECENT_CHANGES_MAX = 1024 };

struct recent_changes {
    struct recent_change ring[RECENT_CHANGES_MAX];
    size_t count; /* the number of changes recorded so far, including overwritten entries */
};

/* Records a newly queued change in the ring of recent changes, if it concerns a persistent file. */
void backups_note(struct core *core, const struct rename_end *e);

/* Returns true if the last recorded change to the file is recent, and created the file empty. cp
 * creates a new file in that way, with O_EXCL. */
bool backups_was_just_created_empty(const struct core *core, const struct inode *file);

/* Returns true if the inotify event for a deletion should be delayed, because another host may be
 * saving the file by renaming it to a backup. The event then waits either for the new file to
 * appear, or for a znode's value, which this function requests. */
bool backups_prepare(struct core *core, const struct rename_end *deletion);

/* Returns true if the deletion should be reported as a rename, because another host has renamed the
 * file to a backup and created a new file in its place. If the option announce= selects MOVED_FROM
 * events, any new file of the same name is enough. */
bool backups_is_saved(const struct core *core, const struct rename_end *deletion);

#endif
