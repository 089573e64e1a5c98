/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_NOTIFY_H
#define FUSEFS_CORE_NOTIFY_NOTIFY_H

/*
 * Tells the kernel what has changed, and the inotify watchers through the event helper. A notice can wait for a request that
 * waits for us, so notices are queued, and told one after the other in the teller's steps (mount.h). For one change the order is:
 * the new state is published (it is, before the change gets here), the kernel's copy is dropped, the event is raised. Who reads
 * at the event sees the new state.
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

/* Queues the notice of a change, if somebody may be waiting for it. This is the cache's on_change; owner is the core. */
void notify_on_change(void *owner, enum change change, struct inode *inode);

/* Takes in that the event helper is deleting the name of a znode that is gone. What this host has put there meanwhile had its
 * event before this one, and gets it once more, so that the last one tells what is there. */
void notify_deleting(struct core *core, const struct inode *gone);

/* Queues a MODIFY of .zk/session, if the kernel knows that file. */
void notify_session_changed(struct core *core);

/* Has the kernel drop its pages of the file. */
void notify_pages(struct core *core, struct inode *inode);

/* Has the kernel forget everything that it keeps. For the option offline=error. */
void notify_forget_everything(struct core *core);

/* Calls fn in a later step, once the kernel has been told of everything that is queued so far. */
void notify_after(struct core *core, void (*fn)(struct core *core, uint64_t id), uint64_t id);

/* Returns the inode's reading of mount_time.notices. */
unsigned notify_count(const struct core *core, uint64_t ino);

/* ---- for mount_step ---------------------------------------------------------------------------------------------------- */

/* Returns the monotonic time from which on the oldest notice can be told; INT64_MAX if there is none. */
int64_t notify_due_ms(const struct core *core);

/* Begins to tell that notice, if it is due. A mount that stops only drops it. */
void notify_deliver_next(struct core *core);

/* Tells the oldest notices for as long as they only drop attributes, as those of our own writes do. Any step may do that, which
 * spares the teller a wake-up. */
void notify_deliver_quick(struct core *core);

/* Drops all notices, since there is no teller any more. */
void notify_drop_all(struct core *core);

#endif
