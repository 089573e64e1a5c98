/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/notify/renames.h"

#include "common/list.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/notify/notify.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

/* The number of later changes that are searched for the other end of a rename. */
enum { SEARCHED_MAX = 64 };
/* The event for a deletion is delayed at most twice while the mount checks whether the file was
 * renamed to a backup: once for the new file to appear, and once for a znode's value to be read. */
enum { AWAITS_MAX = 2 };
/* Checking whether a deleted file was renamed to a backup delays all queued events by a round trip.
 * With more queued events than this, a deletion is reported without waiting for that check. */
enum { DELAYED_EVENTS_MAX = 128 };

void renames_init(struct renames *all)
{
    list_init(&all->queued);
}

void renames_add(struct core *core, struct rename_end *e, struct inode *inode, enum change change)
{
    e->inode = inode;
    e->change = change;
    e->queued_ms = core->now.ms;
    list_push_back(&core->renames->queued, &e->link);
    backups_note(core, e);
}

bool renames_is_plain_file(const struct inode *inode)
{
    return inode->kind == INODE_FILE && inode->stat_known && inode->stat.ephemeralOwner == 0;
}

bool renames_has_same_bytes(const struct inode *a, const struct inode *b)
{
    bool knows_both = a->value && b->value;
    return a->stat.dataLength == b->stat.dataLength &&
           (!knows_both || value_is_prefix(a->value, b->value));
}

static bool is_rename(const struct rename_end *from, const struct rename_end *to)
{
    if (from->change != CHANGE_DELETED || to->change == CHANGE_DELETED) {
        return false;
    }
    const struct inode *gone = from->inode;
    const struct inode *now = to->inode;
    bool is_created = to->change == CHANGE_CREATED && !now->is_replacement;
    int64_t zxid = is_created ? now->stat.czxid : now->stat.mzxid;
    return gone->end.zxid != 0 && gone->end.zxid == zxid && !now->dead &&
           renames_is_plain_file(gone) && renames_is_plain_file(now) &&
           renames_has_same_bytes(gone, now);
}

struct rename_end *renames_find_other(const struct core *core, const struct rename_end *e)
{
    const struct list *l = e->link.next;
    for (int i = 0; e->inode && i < SEARCHED_MAX && l != &core->renames->queued; i++, l = l->next) {
        struct rename_end *other = list_entry(l, struct rename_end, link);
        if (!other->is_told && (is_rename(e, other) || is_rename(other, e))) {
            return other;
        }
    }
    return NULL;
}

int64_t renames_wait_ms(const struct core *core, const struct rename_end *e)
{
    bool may_be_first = e->inode && !e->is_told && renames_is_plain_file(e->inode) &&
                        (e->change != CHANGE_CREATED || e->inode->is_replacement);
    int64_t until_ms = (e->awaits ? e->awaited_ms : e->queued_ms) + RENAMES_WAIT_MS;
    bool lacks_successor = may_be_first && e->awaits && !core_find_path(core, e->inode->path);
    bool may_come = may_be_first && (core->refetch->name_reads > 0 || lacks_successor) &&
                    core->now.ms < until_ms;
    return may_come && !renames_find_other(core, e) ? until_ms : 0;
}

bool renames_await_backup(struct core *core, struct rename_end *e)
{
    bool is_open = e->inode && e->change == CHANGE_DELETED && e->awaits < AWAITS_MAX &&
                   core->notifications->count <= DELAYED_EVENTS_MAX;
    if (!is_open || renames_find_other(core, e) || !backups_prepare(core, e)) {
        return false;
    }
    if (e->awaits++ == 0) {
        e->awaited_ms = core->now.ms;
    }
    return true;
}

bool renames_is_moved_in(const struct inode *inode)
{
    const struct inode *dir = inode->parent;
    return renames_is_plain_file(inode) && dir && inode->stat.mzxid != inode->stat.czxid &&
           inode->stat.mzxid == dir->dir.deletions.zxid;
}
