/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>

#include "fusefs/core/control/control_made.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/notify/invalidation.h"
#include "fusefs/core/notify/notify.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/takeover/takeover.h"

/* Invalidates a name and raises its inotify event, if the cache shows that an interrupted operation
 * did create or remove that name. Watchers would otherwise miss the change. The mount raises no
 * event for a change that it has recorded as its own, and the kernel raises none for a call that
 * fails. */
static void announce(struct core *core, uint64_t ino, const char *name, bool was_to_exist)
{
    struct inode_table *t = &core->cache.table;
    struct inode *dir = inode_find(t, ino);
    if (!dir || dir->dead || dir->kind != INODE_DIR) {
        return;
    }
    struct inode *child = inode_find_child(t, dir, name);
    if (was_to_exist && child && child->kind != INODE_UNKNOWN) {
        invalidation_add(core, child, STALE_ENTRY);
        notify_on_change(core, CHANGE_CREATED, child);
    } else if (!was_to_exist && !child) {
        child = inode_ref(inode_get_child(t, dir, name, INODE_FILE));
        inode_kill(t, child);
        invalidation_add(core, child, STALE_ENTRY);
        notify_on_change(core, CHANGE_DELETED, child);
        core_unref(core, child);
    }
}

static void announce_names(struct core *core, const struct op *op)
{
    if (op->kind == OP_UNLINK || op->kind == OP_RMDIR || op->kind == OP_RENAME) {
        announce(core, op->ino, op->name, false);
    } else if (op->name && op->kind != OP_SETXATTR && op->kind != OP_REMOVEXATTR) {
        announce(core, op->ino, op->name, true);
    }
    if (op->new_name) {
        announce(core, op->new_dir, op->new_name, true);
    }
}

/* Replies with EIO to an operation that the previous daemon had begun. The mount cannot know
 * whether the operation took effect. The same error is used when a connection is lost and the
 * outcome of a write cannot be determined. */
static void fail(struct request *r, const struct op *op)
{
    struct inode *inode = inode_find(&r->core->cache.table, op->ino);
    if (inode && op->kind == OP_CREATE) {
        control_resume_forsake(r->core, inode, op->name);
    }
    action_log(r->core, LOG_INFO, "takeover",
               "a change was in flight when the daemon ended, and fails with EIO path=%s%s%s",
               inode ? inode->path : "?", op->name ? " name=" : "", op->name ? op->name : "");
    reply_failed(r, (struct failure){ EIO, CAUSE_TAKEOVER });
    announce_names(r->core, op);
}

/* A write, flush or fsync of an ordinary file can safely run again, because its handle records what
 * was sent and has already resumed that request (commit_resume). Any other operation fails. */
void takeover_repeat(struct request *r, const struct op *op)
{
    bool stores = op->kind == OP_WRITE || op->kind == OP_FLUSH || op->kind == OP_FSYNC;
    if (stores && !handle_from_fh(r->core, op->file.fh)->ops) {
        ops_run(r, op);
    } else {
        fail(r, op);
    }
}

/* ---- the predecessor ------------------------------------------------------------------------- */

/* Returns true if the FUSE request's pending ZooKeeper write may be cancelled. The write must be
 * the request's only write, because a request that has already changed something cannot be run
 * again from the start. The same rule applies when a signal cancels a request. */
static bool can_withdraw(const struct request *r)
{
    return r->kind == REQUEST_CHANGES && r->changes == 1 && r->open_change != 0;
}

void takeover_leave(struct core *core)
{
    list_for_each (l, &core->requests.waiting) {
        const struct request *r = list_entry(l, struct request, link);
        if (can_withdraw(r)) {
            zk_request_cancel(core, r->open_change);
        }
    }
    if (!core->session.is_connected) {
        core->takeover->saves_values = true;
        list_for_each (l, &core->cache.table.lru) {
            dirty_note(&list_entry(l, struct inode, lru)->dirty);
        }
    }
}

bool takeover_is_withdrawing(const struct core *core)
{
    list_for_each (l, &core->requests.waiting) {
        if (can_withdraw(list_entry(l, struct request, link))) {
            return true;
        }
    }
    return false;
}
