/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/notify/backups.h"

#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/notify/renames.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/refresh_plan.h"

void backups_note(struct core *core, const struct rename_end *e)
{
    struct recent_changes *recent = &core->renames->recent;
    const struct inode *file = e->inode;
    if (renames_is_plain_file(file)) {
        recent->ring[recent->count++ % RECENT_CHANGES_MAX] =
            (struct recent_change){ .change = e->change,
                                    .len = file->stat.dataLength,
                                    .ino = file->ino,
                                    .dir_ino = file->parent->ino,
                                    .path_hash = file->by_path.hash,
                                    .mzxid = file->stat.mzxid,
                                    .queued_ms = e->queued_ms };
    }
}

/* Returns the recorded change at position `age`, where 0 is the newest. Returns NULL if there is no
 * such change, or if it was queued more than RENAMES_WAIT_MS before queued_ms. */
static const struct recent_change *change_at(const struct core *core, int64_t queued_ms, size_t age)
{
    const struct recent_changes *recent = &core->renames->recent;
    if (age >= recent->count || age >= RECENT_CHANGES_MAX) {
        return NULL;
    }
    const struct recent_change *c = &recent->ring[(recent->count - 1 - age) % RECENT_CHANGES_MAX];
    return c->queued_ms >= queued_ms - RENAMES_WAIT_MS ? c : NULL;
}

bool backups_was_just_created_empty(const struct core *core, const struct inode *file)
{
    const struct recent_change *c;
    for (size_t age = 0; (c = change_at(core, core->now.ms, age)) != NULL; age++) {
        if (c->ino == file->ino) {
            return c->change == CHANGE_CREATED && c->len == 0;
        }
    }
    return false;
}

/* Returns the file that has the deleted file's name now, or NULL. */
static struct inode *find_successor(const struct core *core, const struct inode *gone)
{
    struct inode *now = renames_is_plain_file(gone) ? core_find_path(core, gone->path) : NULL;
    return now && now != gone && now->parent == gone->parent && renames_is_plain_file(now) ? now
                                                                                           : NULL;
}

/* Looks for the backup of a deleted file, which is a recently written sibling with the same length.
 * Returns the latest such write up to last_zxid, or NULL. Empty files do not count as backups. */
static const struct recent_change *
find_candidate(const struct core *core, const struct rename_end *deletion, int64_t last_zxid)
{
    const struct inode *gone = deletion->inode;
    const struct recent_change *found = NULL;
    const struct recent_change *c;
    for (size_t age = 0; (c = change_at(core, deletion->queued_ms, age)) != NULL; age++) {
        bool is_sibling = c->dir_ino == gone->parent->ino && c->path_hash != gone->by_path.hash;
        int64_t after = found ? found->mzxid : gone->stat.mzxid;
        if (is_sibling && c->change != CHANGE_DELETED && c->len > 0 &&
            c->len == gone->stat.dataLength && c->mzxid > after && c->mzxid <= last_zxid) {
            found = c;
        }
    }
    return found;
}

/* Returns the candidate's inode if the file has not been written since that change, or else
 * NULL. */
static struct inode *find_unchanged(const struct core *core, const struct recent_change *candidate)
{
    struct inode *file = inode_find(&core->cache.table, candidate->ino);
    return file && file->stat.mzxid == candidate->mzxid ? file : NULL;
}

static bool is_recreated(const struct core *core, const struct rename_end *deletion,
                         const struct recent_change *candidate)
{
    const struct recent_change *c;
    for (size_t age = 0; (c = change_at(core, deletion->queued_ms, age)) != NULL; age++) {
        if (c->change == CHANGE_DELETED && c->path_hash == candidate->path_hash &&
            c->mzxid < candidate->mzxid) {
            return true;
        }
    }
    return false;
}

/* Returns true if another host seems to be in the middle of saving a file with a backup. That means
 * that the old backup has been replaced, and no file has been created in the directory since. rsync
 * and vim delete the old backup before they rename the file, so this mount cannot tell which
 * transaction made the rename. */
static bool is_half_saved(const struct core *core, const struct rename_end *deletion,
                          const struct recent_change *candidate)
{
    return candidate->mzxid >= deletion->inode->parent->stat.pzxid &&
           is_recreated(core, deletion, candidate);
}

bool backups_prepare(struct core *core, const struct rename_end *deletion)
{
    static const struct refresh_plan plan = { .value = true, .is_of_names = true };
    const struct inode *gone = deletion->inode;
    if (!gone->value || !renames_is_plain_file(gone) || !core->session.is_connected) {
        return false;
    }
    struct inode *successor = find_successor(core, gone);
    const struct recent_change *c =
        find_candidate(core, deletion, successor ? successor->stat.czxid : INT64_MAX);
    struct inode *backup = c ? find_unchanged(core, c) : NULL;
    if (!backup || backup->dead || !renames_is_plain_file(backup) ||
        !renames_has_same_bytes(gone, backup) || !(successor || is_half_saved(core, deletion, c))) {
        return false;
    }
    if (!backup->value) {
        fetch_planned(core, backup, &plan, NULL);
    }
    bool reads_successor = successor && !successor->value &&
                           renames_has_same_bytes(gone, successor) &&
                           is_recreated(core, deletion, c);
    if (reads_successor) {
        fetch_planned(core, successor, &plan, NULL);
    }
    return !backup->value || !successor || reads_successor;
}

bool backups_is_saved(const struct core *core, const struct rename_end *deletion)
{
    const struct inode *gone = deletion->inode;
    const struct inode *successor = find_successor(core, gone);
    if (!successor) {
        return false;
    }
    if (core->options->announce == FUSEFS_ANNOUNCE_MOVED_FROM) {
        return true;
    }
    const struct recent_change *c = find_candidate(core, deletion, successor->stat.czxid);
    if (!c) {
        return false;
    }
    /* If the supposed backup was itself deleted and recreated, this may be a job that deletes and
     * creates several similar files without renaming any of them. */
    bool may_be_bulk = is_recreated(core, deletion, c);
    const struct inode *backup = find_unchanged(core, c);
    if (gone->value && backup && backup->value) {
        return renames_has_same_bytes(gone, backup) &&
               !(may_be_bulk && renames_has_same_bytes(gone, successor));
    }
    return c->mzxid + 1 == successor->stat.czxid && !may_be_bulk;
}
