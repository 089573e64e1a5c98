/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/deletion_record.h"

#include "fusefs/core/tree/inode.h"

void deletion_record_note(const struct inode *gone)
{
    struct deletion_record *d = &gone->parent->dir.deletions;
    d->count++;
    d->ino = gone->ino;
}

void deletion_record_resolve(const struct inode_table *t, struct inode *dir,
                             const struct Stat *stat)
{
    struct deletion_record *d = &dir->dir.deletions;
    struct inode *gone = d->count == 1 ? inode_find(t, d->ino) : NULL;
    int64_t steps = (int64_t)stat->cversion - d->cversion - 2 * (int64_t)d->replaced;
    bool is_alone = steps == 1 && d->count == 1;
    bool is_behind = steps == 2 && d->count == 1 && d->come == 1 && gone && gone->end.is_event_late;
    bool is_unseen = steps == 2 && d->count == 0 && d->come == 0;
    if (is_alone || is_behind || is_unseen) {
        d->zxid = stat->pzxid;
    }
    if (gone && (is_alone || is_behind)) {
        gone->end.zxid = stat->pzxid;
    }
    d->count = d->come = d->replaced = 0;
    d->cversion = stat->cversion;
}
