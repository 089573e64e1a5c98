/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Delivers one notification. Its actions block on the kernel, and the completion of the last one is the next step:
 *
 *      invalidate the kernel's cache --> raise the event --> invalidate the entry, if that failed --> wake pollers
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/core/base/alias.h"
#include "fusefs/core/base/event_kind.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/compat/page_cache.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/notify/helper_view.h"
#include "fusefs/core/notify/notification.h"
#include "fusefs/core/notify/poll.h"
#include "fusefs/core/notify/renames.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/options/options.h"

/* Whether a file's new bytes are told as a copy that was renamed over it, as it was or as the option says. */
static bool is_reported_as_move(const struct core *core, const struct fs_notification *n)
{
    bool is_file = inode_is_znode(n->inode) && n->inode->kind != INODE_DIR;
    bool is_new = n->type == NOTIFICATION_CREATED || n->type == NOTIFICATION_DATA;
    bool is_always = core->options->announce == FUSEFS_ANNOUNCE_MOVED_TO;
    /* Only a rename changes the target of a link. */
    bool is_renamed = n->type == NOTIFICATION_DATA
                          ? renames_is_moved_in(n->inode) || inode_is_link(n->inode)
                          : n->inode->notify.is_replacement;
    return is_file && is_new && (is_always || is_renamed);
}

/* Fills in the notification's task. From here on a further change of its inode gets a notification of its own. */
static void take_task(struct core *core, struct fs_notification *n)
{
    struct inode *inode = n->inode;
    struct task *t = &n->task;
    t->keeps_pages = n->type == NOTIFICATION_ATTR || n->type == NOTIFICATION_ACL;
    /* A change made here leaves readers where they are, but for those who poll. Pages are left to readers
     * through them, who ask before each read: one who has just asked would get new pages with the old size. */
    if (n->type == NOTIFICATION_DATA ||
        (n->type == NOTIFICATION_ATTR && handle_find(inode, handle_is_polled))) {
        page_cache_advance_readers(inode);
        t->keeps_pages = handle_find(inode, handle_is_cached);
    }
    if (n->type == NOTIFICATION_DATA) {
        inode->notify.event_queued = MUTANT(EVENT);
    } else if (n->type == NOTIFICATION_ATTR) {
        inode->notify.attr_queued = false;
    } else if (n->type == NOTIFICATION_CREATED) {
        inode->notify.create_queued = false;
        inode->notify.create_skipped = inode->dead && !inode->notify.made_here;
    }
    t->is_known = notification_is_known(inode);
    /* Who has seen it meanwhile has to hear of its end, and so does the kernel. */
    bool is_end_known =
        inode->notify.deleted_here || (inode->notify.create_skipped && !inode->notify.was_shown);
    bool is_create_known = n->type == NOTIFICATION_CREATED && inode->notify.made_here;
    t->is_void = n->type == NOTIFICATION_DELETED ? is_end_known : inode->dead || is_create_known;
    t->parent_ino = inode->parent ? inode->parent->ino : 0;
    free(t->path);
    t->path = alias_show_path(inode->path + 1);
    t->is_dir = inode_is_dir(inode);
    t->is_move = n->source || is_reported_as_move(core, n);
    bool has_event = n->type <= NOTIFICATION_ACL && !t->is_void;
    t->has_view = has_event && helper_view_set(core, inode, n->source ? n->source->inode : NULL,
                                               t->is_move || n->type == NOTIFICATION_CREATED);
}

/* ---- moves ------------------------------------------------------------------------------------------------------------- */

/* Goes on with fn once the actions so far have been carried out. */
static void then(struct core *core, struct fs_notification *n,
                 void (*fn)(struct core *core, const struct action *m, int err))
{
    action_add(core, &(struct action){
                         .kind = ACTION_NOTHING, .report = REPORT_ALWAYS, .done = fn, .arg = n });
}

static void invalidate_inode(struct core *core, const struct fs_notification *n)
{
    if (n->task.is_known) {
        core->stats.invalidations++;
        action_add(core, &(struct action){ .kind = n->task.keeps_pages ? ACTION_INVAL_ATTR
                                                                       : ACTION_INVAL_PAGES,
                                           .ino = n->inode->ino });
    }
}

static void invalidate_entry(struct core *core, const struct fs_notification *n)
{
    if (n->task.parent_ino) {
        core->stats.invalidations++;
        action_add(core, &(struct action){ .kind = ACTION_INVAL_ENTRY,
                                           .ino = n->task.parent_ino,
                                           .text = xstrdup(name_base(n->task.path)) });
    }
}

static void finish(struct core *core, struct fs_notification *n)
{
    if (n->source) {
        poll_wake(core, n->source->inode);
    }
    poll_wake(core, n->inode);
    /* The other end of a rename leaves when its turn comes. */
    notification_finish(core, notification_oldest(core));
}

static void on_delivered(struct core *core, const struct action *m, int err)
{
    (void)err;
    finish(core, m->arg);
}

/* ---- the event --------------------------------------------------------------------------------------------------------- */

static enum event_kind event_of(const struct fs_notification *n)
{
    if (n->task.is_move) {
        return n->source ? EVENT_FILE_MOVED : EVENT_FILE_MOVED_IN;
    }
    switch (n->type) {
    case NOTIFICATION_CREATED:
        return n->task.is_dir            ? EVENT_DIR_CREATED
               : inode_is_link(n->inode) ? EVENT_LINK_CREATED
                                         : EVENT_FILE_CREATED;
    case NOTIFICATION_DELETED:
        return n->task.is_dir ? EVENT_DIR_DELETED : EVENT_FILE_DELETED;
    default:
        return n->type == NOTIFICATION_ACL ? EVENT_ATTRIB : EVENT_FILE_CHANGED;
    }
}

static void deliver_alone(struct core *core, struct fs_notification *n);

/* Removes the name of n if it leads to the inode, whose own watchers get DELETE_SELF. */
static void delete_entry(struct core *core, const struct fs_notification *n, uint64_t ino)
{
    core->stats.invalidations++;
    action_add(core, &(struct action){ .kind = ACTION_DELETE_ENTRY,
                                       .ino = n->task.parent_ino,
                                       .number = ino,
                                       .text = xstrdup(name_base(n->task.path)) });
}

/* The event of a rename has been raised, or both ends are to be told each for itself. */
static void end_rename(struct core *core, struct fs_notification *now, bool is_told)
{
    struct fs_notification *gone = now->source;
    if (!is_told) {
        now->source = NULL;
        deliver_alone(core, notification_oldest(core));
        return;
    }
    /* The kernel has moved the old inode to the new name, where the znode's own is to be found. Whoever watches the old one
     * hears of its end. */
    delete_entry(core, now, gone->inode->ino);
    gone->end.is_told = now->end.is_told = true;
    then(core, now, on_delivered);
}

static void deliver_after_event(struct core *core, struct fs_notification *n, int err)
{
    enum event_kind kind = event_of(n);
    if (err != -ETIMEDOUT) {
        helper_view_clear(core); /* nobody is kept for its sake */
    }
    if (err) {
        core->stats.events_failed++;
        action_log(core, LOG_DEBUG, "notify", "event not raised kind=%s path=/%s: %s",
                   event_kind_name(kind), n->task.path, strerror(-err));
    } else {
        core->stats.events[kind]++;
    }

    if (n->source) {
        end_rename(core, n, err == 0);
    } else if (err && (n->type == NOTIFICATION_CREATED || n->type == NOTIFICATION_DELETED)) {
        invalidate_entry(core, n); /* as the event would have done */
        then(core, n, on_delivered);
    } else {
        finish(core, n);
    }
}

static void on_raised(struct core *core, const struct action *m, int err)
{
    deliver_after_event(core, m->arg, err);
}

static void on_too_deep(struct core *core, const struct action *m, int err)
{
    (void)err;
    deliver_after_event(core, m->arg, -ENAMETOOLONG);
}

static void raise_event(struct core *core, struct fs_notification *n)
{
    if (!n->task.has_view) {
        then(core, n, on_too_deep);
        return;
    }
    if (n->task.is_move && n->type == NOTIFICATION_DATA && !inode_is_link(n->inode)) {
        /* Who watches the file itself is to hear of its new bytes, and to go on. */
        action_add(core,
                   &(struct action){ .kind = ACTION_RAISE,
                                     .number = EVENT_FILE_CHANGED,
                                     .text = xstrdup(EVENT_HELPER_DIR "/" EVENT_HELPER_NODE) });
        /* A file that has a second name is not seen to end when it is deleted. */
        action_add(core, &(struct action){ .kind = ACTION_INVAL_ENTRY,
                                           .ino = HELPER_DIR_INO,
                                           .text = xstrdup(EVENT_HELPER_NODE) });
    }
    action_add(core, &(struct action){ .kind = ACTION_RAISE,
                                       .number = event_of(n),
                                       .text = xstrdup(n->task.path),
                                       .more = n->source ? xstrdup(n->source->task.path) : NULL,
                                       .report = REPORT_ALWAYS,
                                       .done = on_raised,
                                       .arg = n });
}

static void on_data_dropped(struct core *core, const struct action *m, int err)
{
    struct fs_notification *n = m->arg;
    (void)err;
    /* new readers may use the page cache */
    n->inode->notify.pending_data -= n->inode->notify.pending_data > 0;
    if (n->task.is_move) {
        /* Nothing is replaced for the kernel: it would end the watches of the file itself. */
        invalidate_entry(core, n);
    }
    raise_event(core, n);
}

/* Tells of a file or directory that is new, or of new bytes. */
static void deliver_new(struct core *core, struct fs_notification *n)
{
    if (n->type == NOTIFICATION_DATA) {
        invalidate_inode(core, n);
        then(core, n, on_data_dropped);
    } else if (MUTANT(CREATED)) {
        then(core, n, on_delivered);
    } else {
        if (n->inode->notify.is_replacement) {
            invalidate_entry(core, n);
        }
        raise_event(core, n);
    }
}

/* ---- one notification ---------------------------------------------------------------------------------------------------- */

static void deliver_alone(struct core *core, struct fs_notification *n)
{
    take_task(core, n);
    if (n->type == NOTIFICATION_ENTRY) {
        invalidate_entry(core, n);
    }
    if (n->task.is_void || n->type == NOTIFICATION_ENTRY) {
        then(core, n, on_delivered);
        return;
    }
    switch (n->type) {
    case NOTIFICATION_CREATED:
    case NOTIFICATION_DATA:
        deliver_new(core, n);
        break;
    case NOTIFICATION_DELETED:
        if (n->inode->notify.is_replaced) {
            delete_entry(core, n, n->inode->ino);
            then(core, n, on_delivered);
            break;
        }
        if (n->inode->dead && core_find_path(core, n->inode->path)) {
            /* A rename has taken it along, and the helper would delete what was renamed. */
            invalidate_entry(core, n);
        }
        raise_event(core, n);
        break;
    case NOTIFICATION_ACL:
        invalidate_inode(core, n);
        raise_event(core, n);
        break;
    default:
        invalidate_inode(core, n);
        if (n->type == NOTIFICATION_FORGET && !n->task.is_dir) {
            invalidate_entry(core, n);
        }
        then(core, n, on_delivered);
    }
}

void deliver_notification(struct core *core, struct fs_notification *n)
{
    struct rename_end *end = renames_find_other(core, &n->end);
    if (!end) {
        deliver_alone(core, n);
        return;
    }
    struct fs_notification *other = list_entry(end, struct fs_notification, end);
    struct fs_notification *gone = n->type == NOTIFICATION_DELETED ? n : other;
    struct fs_notification *now = gone == n ? other : n;
    now->source = gone;
    take_task(core, gone);
    take_task(core, now);
    invalidate_entry(core, gone); /* or the kernel would keep the old inode under the new name */
    deliver_new(core, now);
}

bool deliver_at_once(struct core *core, struct fs_notification *n)
{
    bool is_begun = n->task.path != NULL;
    if (n->type != NOTIFICATION_ATTR || is_begun || handle_find(n->inode, handle_is_polled)) {
        return false;
    }
    n->inode->notify.attr_queued = false;
    if (!n->inode->dead && notification_is_known(n->inode)) {
        action_inval_attr(core, n->inode->ino);
    }
    poll_wake(core, n->inode);
    notification_finish(core, n);
    return true;
}
