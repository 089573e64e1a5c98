/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_BACKGROUND_H
#define FUSEFS_CORE_READ_BACKGROUND_H

/*
 * The window for requests that no program waits for. New background work starts only while fewer than `window` of them are in
 * flight. A program's requests never wait for it, so they queue behind at most one window at the server.
 *
 *      watch event, new name --> room? --yes--> read
 *                                  | no           ^
 *      new session --> scan -------+--> queued ---+  by priority, when a reply makes room
 *
 * An inode is queued at most once, and what it needs is decided when its turn comes. So further events, or another new session,
 * add no work. While it waits it has no watch: the kernel's attributes are invalidated, and an operation reads it on demand.
 *
 * The kernel does not ask before it uses a negative entry, a file's type in a path, or mapped pages. So those inodes are urgent,
 * and a lock waits for them (background_after_urgent).
 */
#include <stdbool.h>
#include <stddef.h>

#include "common/list.h"
#include "client/base/ensemble.h"
#include "fusefs/core/read/wait_queue.h"

struct core;
struct inode;

/* Highest first. */
enum background_priority {
    BACKGROUND_URGENT,  /* inodes, see above */
    BACKGROUND_CHANGED, /* inodes whose watch has fired, and new names */
    BACKGROUND_WATCHES, /* jobs that restore the watches of directories */
    BACKGROUND_STALE,   /* inodes that were read in an earlier session */
    BACKGROUND_IDLE,    /* jobs that remove watches, or recheck */
    BACKGROUND_PRIORITY_COUNT,
};

struct background {
    unsigned window;
    struct list queues[BACKGROUND_PRIORITY_COUNT]; /* struct inode, or struct background_job */
    size_t due_count; /* inodes in the queues */
    size_t job_count;
    /* For background_after_urgent. */
    bool has_sent_urgent; /* later than its watch event, since the last barrier read */
    bool has_barrier;     /* a read is in flight whose reply follows theirs */
    struct list waiters;  /* wait queue for the next barrier read */
    struct list covered;  /* wait queue of the one in flight */
};

void background_init(struct background *b, unsigned window);

/* Whether work of this priority may send a request now. */
bool background_has_room(const struct core *core, enum background_priority priority);

/* Queues the inode, to read what refresh_plan_after_wait says then. It keeps the higher of two priorities. */
void background_defer(struct core *core, struct inode *inode, enum background_priority priority);
/* Takes the inode out of its queue, if it is in one. */
void background_cancel(struct core *core, struct inode *inode);

/* Calls fn, possibly at once, when the window has room for so many requests or is empty; with is_due false at shutdown. */
void background_submit(struct core *core, enum background_priority priority, unsigned requests,
                       zkc_after_fn fn, void *arg);

/* Whether the kernel may use an outdated copy of the inode without asking. */
bool background_is_urgent(const struct inode *inode);

/* Calls done, possibly at once, when the urgent inodes of this moment have been read, and a scan has ended. */
void background_after_urgent(struct core *core, done_fn done, void *arg);

/* Returns how much is queued, for the gauge of pending requests. */
size_t background_count(const struct core *core);

/* ---- for mount_step ---------------------------------------------------------------------------------------------------- */

/* Starts a scan that queues all inodes without watches, or starts it again. */
void background_scan_begin(struct core *core);
/* Does now what the scan will do for this inode. */
void background_scan_one(struct core *core, struct inode *inode);
/* Continues the scan for as many inodes as the window has requests. */
void background_scan_some(struct core *core);

/* Starts what there is room for. For the end of each step. */
void background_run(struct core *core);

/* Ends the waits of background_after_urgent, since no server will answer soon. */
void background_release_waiters(struct core *core);

/* Does that, and ends all jobs. */
void background_stop(struct core *core);

#endif
