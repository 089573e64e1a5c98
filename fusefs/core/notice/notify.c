/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/notice/notify.h"

#include <stdatomic.h>
#include <errno.h>
#include <stdlib.h>

#include "common/list.h"
#include "common/xalloc.h"
#include "fusefs/core/base/planted.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/scratch.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/moves.h"
#include "fusefs/core/notice/helper_view.h"
#include "fusefs/core/notice/notice.h"
#include "fusefs/core/notice/renames.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"

void notices_init(struct notices *all)
{
    list_init(&all->queue);
}

/* ---- queueing ---------------------------------------------------------------------------------------------------------- */

static struct notice *push(struct core *core, enum notice_type type, struct inode *inode)
{
    struct notice *n = xmalloc(sizeof(*n));
    *n = (struct notice){ .type = type, .inode = inode ? inode_ref(inode) : NULL };
    list_init(&n->end.link);
    list_push_back(&core->notices.queue, &n->link);
    core->notices.count++;
    return n;
}

static void push_created(struct core *core, struct inode *inode)
{
    inode->create_queued = true;
    inode->made_here = false;
    renames_add(core, &push(core, NOTICE_CREATED, inode)->end, inode, CHANGE_CREATED);
}

static void push_deleted(struct core *core, struct inode *inode)
{
    struct inode *dir = inode_ref(inode->parent);
    struct notice *n = push(core, NOTICE_DELETED, inode);
    n->dir = dir;
    n->dir->leaving++;
    renames_add(core, &n->end, inode, CHANGE_DELETED);
}

/* Queues a change of the directory's control file of that kind, if the kernel knows it. */
static void push_control(struct core *core, const struct inode *dir, enum inode_kind kind)
{
    if (!dir->control) {
        return;
    }
    list_for_each (l, &dir->control->kids) {
        struct inode *file = list_entry(l, struct inode, sibling);
        if (file->kind == kind && file->nlookup > 0 && !file->event_queued) {
            file->event_queued = true;
            push(core, NOTICE_DATA, file);
        }
    }
}

/* One that waits covers all changes until it is taken. */
static void push_attr(struct core *core, struct inode *inode)
{
    if (!inode->attr_queued) {
        inode->attr_queued = true;
        push(core, NOTICE_ATTR, inode);
    }
}

static void push_data(struct core *core, struct inode *inode)
{
    if (inode->kind == INODE_DIR) {
        push_control(core, inode, INODE_CONTROL_DATA);
        push_attr(core, inode);
    } else if (!inode->event_queued) {
        /* Changes that come faster than events leave become one, and its reader sees the last. */
        inode->event_queued = true;
        inode->telling++;
        renames_add(core, &push(core, NOTICE_DATA, inode)->end, inode, CHANGE_DATA);
    }
}

void notify_on_change(void *owner, enum change change, struct inode *inode)
{
    struct core *core = owner;
    if (change == CHANGE_LISTED) {
        refetch_listed(core, inode);
        return;
    }
    if (change == CHANGE_DROPPED) {
        scratch_drop(core, inode, PLANTED(MOVED) ? 0 : ESTALE);
        return;
    }
    if (!notice_is_known(inode) && !notice_is_known(inode->parent)) {
        return; /* nobody can be watching the node, or its directory */
    }
    switch (change) {
    case CHANGE_CREATED:
        push_created(core, inode);
        break;
    case CHANGE_DELETED:
        push_deleted(core, inode);
        break;
    case CHANGE_DATA:
        push_data(core, inode);
        break;
    case CHANGE_ACL:
        push(core, NOTICE_ACL, inode);
        break;
    default:
        if (notice_is_known(inode)) {
            push_attr(core, inode);
        }
    }
}

/* Whether watchers have heard of the inode, or will not: no notice of its creation waits, or is to come. */
static bool is_announced(const struct inode *inode)
{
    const struct listing *names = inode->parent->listing;
    bool is_listed = !names || listing_has(names, inode_name(inode));
    bool is_waiting = inode->kind == INODE_UNKNOWN || inode->announce || inode->create_queued;
    return !inode_is_znode(inode) || (is_listed && !is_waiting);
}

void notify_deleting(struct core *core, const struct inode *gone)
{
    struct inode *now = core_find_path(core, gone->path);
    if (!now || now == gone) {
        return;
    }
    now->made_here = false; /* whatever watchers have heard of it, this event comes behind that */
    if (is_announced(now)) {
        push_created(core, now);
    }
}

void notify_session_changed(struct core *core)
{
    push_control(core, core->cache.table.root, INODE_CONTROL_SESSION);
}

void notify_pages(struct core *core, struct inode *inode)
{
    push(core, NOTICE_PAGES, inode);
}

void notify_forget_everything(struct core *core)
{
    list_for_each (l, &core->cache.table.all) {
        struct inode *inode = list_entry(l, struct inode, all);
        if (notice_is_known(inode)) {
            push(core, NOTICE_FORGET, inode);
        }
    }
}

void notify_after(struct core *core, void (*fn)(struct core *core, uint64_t id), uint64_t id)
{
    struct notice *n = push(core, NOTICE_AFTER, NULL);
    n->after = fn;
    n->id = id;
}

unsigned notify_count(const struct core *core, uint64_t ino)
{
    return atomic_load(&core->now.notices[ino % MOUNT_NOTICE_COUNTS]);
}

/* ---- taking them out --------------------------------------------------------------------------------------------------- */

struct notice *notice_oldest(const struct core *core)
{
    const struct list *queue = &core->notices.queue;
    return list_is_empty(queue) ? NULL : list_entry(queue->next, struct notice, link);
}

void notice_finish(struct core *core, struct notice *n)
{
    list_remove(&n->link);
    list_remove(&n->end.link);
    core->notices.count--;
    if (n->after) {
        n->after(core, n->id);
    }
    if (n->dir) {
        n->dir->leaving--;
    }
    core_unref(core, n->dir);
    core_unref(core, n->inode);
    free(n->task.path);
    free(n);
}

int64_t notify_due_ms(const struct core *core)
{
    const struct notice *n = notice_oldest(core);
    return n ? renames_wait_ms(core, &n->end) : INT64_MAX;
}

void notify_tell_next(struct core *core)
{
    struct notice *n = notice_oldest(core);
    if (!n || core->now.ms < notify_due_ms(core)) {
        return;
    }
    if (n->after || n->end.is_told || core->phase != CORE_SERVING) {
        notice_finish(core, n);
    } else {
        tell_notice(core, n);
    }
}

void notify_tell_quick(struct core *core)
{
    struct notice *n = notice_oldest(core);
    while (n && tell_at_once(core, n)) {
        n = notice_oldest(core);
    }
}

void notify_drop_all(struct core *core)
{
    while (!list_is_empty(&core->notices.queue)) {
        notice_finish(core, list_entry(list_take_front(&core->notices.queue), struct notice, link));
    }
    helper_view_clear(core);
}
