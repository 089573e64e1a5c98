/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/notify/notify.h"

#include <stdatomic.h>
#include <errno.h>
#include <stdlib.h>

#include "common/list.h"
#include "common/xalloc.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/notify/helper_view.h"
#include "fusefs/core/notify/notification.h"
#include "fusefs/core/notify/renames.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"

void notifications_init(struct notification_queue *all)
{
    list_init(&all->queue);
}

/* ---- queueing ---------------------------------------------------------------------------------------------------------- */

static void count_undelivered(const struct fs_notification *n, int by)
{
    if (n->inode && n->type != NOTIFICATION_ATTR) {
        uint16_t *count =
            &n->inode->notify
                 .undelivered[n->type <= NOTIFICATION_ACL ? n->type : NOTIFICATION_ACL + 1];
        *count = (uint16_t)(*count + by);
    }
}

static struct fs_notification *push_empty(struct core *core, enum notification_type type)
{
    struct fs_notification *n = xmalloc(sizeof(*n));
    *n = (struct fs_notification){ .type = type };
    list_init(&n->end.link);
    list_push_back(&core->notifications.queue, &n->link);
    core->notifications.count++;
    return n;
}

static struct fs_notification *push(struct core *core, enum notification_type type,
                                    struct inode *inode)
{
    struct fs_notification *n = push_empty(core, type);
    n->inode = inode_ref(inode);
    count_undelivered(n, 1);
    return n;
}

static void push_created(struct core *core, struct inode *inode)
{
    inode->notify.create_queued = true;
    inode->notify.made_here = false;
    renames_add(core, &push(core, NOTIFICATION_CREATED, inode)->end, inode, CHANGE_CREATED);
}

static void push_deleted(struct core *core, struct inode *inode)
{
    struct inode *dir = inode_ref(inode->parent);
    struct fs_notification *n = push(core, NOTIFICATION_DELETED, inode);
    n->dir = dir;
    n->dir->notify.pending_deletes++;
    renames_add(core, &n->end, inode, CHANGE_DELETED);
}

/* Queues a change of a control file, if the kernel knows it. */
static void push_control_file(struct core *core, struct inode *file)
{
    if (file && file->nlookup > 0 && !file->notify.event_queued) {
        file->notify.event_queued = true;
        push(core, NOTIFICATION_DATA, file);
    }
}

/* Does the same for the file of that kind in the directory's control directory. */
static void push_control(struct core *core, const struct inode *dir, enum inode_kind kind)
{
    if (!dir->dir.control) {
        return;
    }
    list_for_each (l, &dir->dir.control->children) {
        struct inode *file = list_entry(l, struct inode, sibling);
        if (file->kind == kind) {
            push_control_file(core, file);
        }
    }
}

/* One that waits covers all changes until it is taken. */
static void push_attr(struct core *core, struct inode *inode)
{
    if (!inode->notify.attr_queued) {
        inode->notify.attr_queued = true;
        push(core, NOTIFICATION_ATTR, inode);
    }
}

static void push_data(struct core *core, struct inode *inode)
{
    if (inode->kind == INODE_DIR) {
        push_control(core, inode, INODE_CONTROL_DATA);
        push_control_file(core, inode->dir.data_file);
        push_attr(core, inode);
    } else if (!inode->notify.event_queued) {
        /* Changes that come faster than events leave become one, and its reader sees the last. */
        inode->notify.event_queued = true;
        inode->notify.pending_data++;
        renames_add(core, &push(core, NOTIFICATION_DATA, inode)->end, inode, CHANGE_DATA);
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
        memfile_drop(core, inode, MUTANT(MOVED) ? 0 : ESTALE);
        return;
    }
    if (!notification_is_known(inode) && !notification_is_known(inode->parent)) {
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
        if (core->options->posix && notification_is_known(inode)) {
            action_inval_attr(core, inode->ino); /* the kernel is to check the new mode at once */
        }
        push(core, NOTIFICATION_ACL, inode);
        break;
    default:
        if (notification_is_known(inode)) {
            push_attr(core, inode);
        }
    }
}

/* Whether watchers have heard of the inode, or will not: no notification of its creation waits, or is to come. */
static bool is_announced(const struct inode *inode)
{
    const struct listing *names = inode->parent->dir.listing;
    bool is_listed = !names || listing_has(names, inode_name(inode));
    bool is_waiting =
        inode->kind == INODE_UNKNOWN || inode->notify.announce || inode->notify.create_queued;
    return !inode_is_znode(inode) || (is_listed && !is_waiting);
}

void notify_deleting(struct core *core, const struct inode *gone)
{
    struct inode *now = core_find_path(core, gone->path);
    if (!now || now == gone) {
        return;
    }
    /* whatever watchers have heard of it, this event comes behind that */
    now->notify.made_here = false;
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
    push(core, NOTIFICATION_PAGES, inode);
}

void notify_entry(struct core *core, struct inode *inode)
{
    push(core, NOTIFICATION_ENTRY, inode);
}

void notify_forget_everything(struct core *core)
{
    list_for_each (l, &core->cache.table.all) {
        struct inode *inode = list_entry(l, struct inode, all);
        if (notification_is_known(inode)) {
            push(core, NOTIFICATION_FORGET, inode);
        }
    }
}

void notify_after(struct core *core, void (*fn)(struct core *core, uint64_t id), uint64_t id)
{
    struct fs_notification *n = push_empty(core, NOTIFICATION_AFTER);
    n->after = fn;
    n->id = id;
}

unsigned notify_count(const struct core *core, uint64_t ino)
{
    return atomic_load(&core->now.notifications[ino % MOUNT_NOTIFICATION_COUNTS]);
}

unsigned notify_undelivered(const struct inode *inode)
{
    unsigned bits = 0;
    for (unsigned i = 0; 1u << i <= UNDELIVERED_INVALIDATION; i++) {
        bits |= inode->notify.undelivered[i] ? 1u << i : 0;
    }
    return bits;
}

void notify_resume(struct core *core, struct inode *inode, unsigned undelivered)
{
    if ((undelivered & UNDELIVERED_CREATE) && !inode->notify.made_here) {
        push_created(core, inode);
    }
    if (undelivered & UNDELIVERED_DATA) {
        (inode_is_control(inode) ? push_control_file : push_data)(core, inode);
    }
    if (undelivered & UNDELIVERED_ACL) {
        push(core, NOTIFICATION_ACL, inode);
    }
    if (undelivered & UNDELIVERED_INVALIDATION) {
        push(core, inode->dead ? NOTIFICATION_ENTRY : NOTIFICATION_FORGET, inode);
    }
    if (undelivered & UNDELIVERED_DELETE) {
        push_deleted(core, inode);
    }
}

/* ---- taking them out --------------------------------------------------------------------------------------------------- */

struct fs_notification *notification_oldest(const struct core *core)
{
    const struct list *queue = &core->notifications.queue;
    return list_is_empty(queue) ? NULL : list_entry(queue->next, struct fs_notification, link);
}

void notification_finish(struct core *core, struct fs_notification *n)
{
    list_remove(&n->link);
    list_remove(&n->end.link);
    core->notifications.count--;
    count_undelivered(n, -1);
    if (n->after) {
        n->after(core, n->id);
    }
    if (n->dir) {
        n->dir->notify.pending_deletes--;
    }
    core_unref(core, n->dir);
    core_unref(core, n->inode);
    free(n->task.path);
    free(n);
}

int64_t notify_due_ms(const struct core *core)
{
    const struct fs_notification *n = notification_oldest(core);
    return n ? renames_wait_ms(core, &n->end) : INT64_MAX;
}

void notify_deliver_next(struct core *core)
{
    struct fs_notification *n = notification_oldest(core);
    if (!n || core->now.ms < notify_due_ms(core)) {
        return;
    }
    if (n->after || n->end.is_told || core->phase != CORE_SERVING) {
        notification_finish(core, n);
    } else {
        deliver_notification(core, n);
    }
}

void notify_deliver_quick(struct core *core)
{
    struct fs_notification *n = notification_oldest(core);
    while (n && deliver_at_once(core, n)) {
        n = notification_oldest(core);
    }
}

void notify_drop_all(struct core *core)
{
    while (!list_is_empty(&core->notifications.queue)) {
        notification_finish(core, list_entry(list_take_front(&core->notifications.queue),
                                             struct fs_notification, link));
    }
    helper_view_clear(core);
}
