/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_BACKUPS_H
#define FUSEFS_CORE_NOTIFY_BACKUPS_H

/*
 * Recognizes another host's save with a backup: a rename of f to f.bak, and then a new f. A mount that reads the directory only after
 * both cannot tell which txn deleted f (renames.h). It would raise DELETE, at which some watchers give up.
 *
 * The evidence of the rename is a sibling that got the old file's bytes just before the new file was created. If the mount lacks
 * either value, the lengths must be equal and the two txns adjacent.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fusefs/core/tree/cache.h"

struct core;
struct inode;
struct rename_end;

/* A remote change of a file. Its event may have been raised, and its inode freed. */
struct recent_change {
    enum change change;
    int32_t len;
    uint64_t ino;
    uint64_t dir_ino;
    uint64_t path_hash;
    int64_t mzxid;
    int64_t queued_ms; /* monotonic */
};

enum { RECENT_CHANGES_MAX = 1024 };

struct recent_changes {
    struct recent_change ring[RECENT_CHANGES_MAX];
    size_t count; /* so far */
};

/* Records a change that has been queued. */
void backups_note(struct core *core, const struct rename_end *e);

/* Whether the file's last recorded change was an empty create a moment ago. cp creates the new file that way, with O_EXCL. */
bool backups_was_just_created_empty(const struct core *core, const struct inode *file);

/* Returns whether the deletion should wait for evidence: the new file, or a value that is read here. */
bool backups_prepare(struct core *core, const struct rename_end *deletion);

/* Whether the deletion is to be reported as a rename, because a new file has replaced the deleted one in such a save. */
bool backups_is_saved(const struct core *core, const struct rename_end *deletion);

#endif
