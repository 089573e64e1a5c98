/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_NOTIFY_H
#define FUSEFS_CORE_NOTIFY_NOTIFY_H

/*
 * Notifies the kernel of changes, and inotify watchers through the event helper. A notification can block on a FUSE request
 * that waits for the daemon, so notifications are queued, and the notifier thread delivers them in order (mount.h). The cache
 * is updated first, then the kernel's copy is invalidated, then the event is raised. A reader that reacts to the event sees
 * the new state.
 */
#include <stddef.h>
#include <stdint.h>

#include "common/list.h"
#include "fusefs/core/tree/cache.h"

struct core;
struct inode;

struct notification_queue {
    struct list queue; /* struct fs_notification, the oldest first */
    size_t count;
};

void notifications_init(struct notification_queue *all);

/* ---- queueing ---------------------------------------------------------------------------------------------------------- */

/* Queues the notification of a change, if somebody may be waiting for it. This is the cache's on_change; owner is the core. */
void notify_on_change(void *owner, enum change change, struct inode *inode);

/* Takes in that the event helper is deleting the name of a znode that is gone. What this host has put there meanwhile had its
 * event before this one, and gets it once more, so that the last one tells what is there. */
void notify_deleting(struct core *core, const struct inode *gone);

/* Queues a MODIFY of .zk/session, if the kernel knows that file. */
void notify_session_changed(struct core *core);

/* Invalidates the kernel's pages of the file. */
void notify_pages(struct core *core, struct inode *inode);

/* Invalidates the kernel's directory entry of the inode. */
void notify_entry(struct core *core, struct inode *inode);

/* Has the kernel forget everything that it keeps. For the option offline=error. */
void notify_forget_everything(struct core *core);

/* Calls fn in a later step, once everything that is queued so far has been delivered. */
void notify_after(struct core *core, void (*fn)(struct core *core, uint64_t id), uint64_t id);

/* Returns the inode's reading of mount_time.notifications. */
unsigned notify_count(const struct core *core, uint64_t ino);

/* ---- for a takeover ---------------------------------------------------------------------------------------------------- */

/* These numbers are saved. */
enum {
    UNDELIVERED_CREATE = 1,
    UNDELIVERED_DELETE = 2,
    UNDELIVERED_DATA = 4,
    UNDELIVERED_ACL = 8,
    UNDELIVERED_INVALIDATION = 16, /* of pages or of the directory entry */
};

/* Returns what is queued for the inode, or being delivered. */
unsigned notify_undelivered(const struct inode *inode);
/* Queues those notifications again. */
void notify_resume(struct core *core, struct inode *inode, unsigned undelivered);

/* ---- for mount_step ---------------------------------------------------------------------------------------------------- */

/* Returns the monotonic time at which the oldest notification is due; INT64_MAX if there is none. */
int64_t notify_due_ms(const struct core *core);

/* Begins to deliver it, if it is due. During shutdown it is discarded. */
void notify_deliver_next(struct core *core);

/* Delivers the oldest notifications as long as they only invalidate attributes, as those of local writes do. Any step may do
 * that, which saves a wakeup of the notifier thread. */
void notify_deliver_quick(struct core *core);

/* Drops all notifications, since there is no notifier any more. */
void notify_drop_all(struct core *core);

#endif
