/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_BACKGROUND_H
#define FUSEFS_CORE_READ_BACKGROUND_H

/*
 * Limits the number of background requests, which are the requests that no program waits for. New
 * background work starts only while fewer than `window` such requests are in flight. A program's
 * requests are never held back, so at the server they queue behind at most one window of background
 * requests.
 *
 *      watch event, new name --> room? --yes--> read
 *                                  | no           ^
 *      new session --> scan -------+--> queued ---+  by priority, when a reply makes room
 *
 * An inode is queued at most once, and the reads that it needs are chosen when it leaves the queue.
 * So further events, or another new session, add no work. A queued inode lacks a watch, so its
 * attributes are invalidated in the kernel, and an operation that needs the inode reads it on
 * demand.
 *
 * The kernel uses a negative entry, the type of a path component, and mapped pages without
 * consulting the daemon. Inodes for which that matters are "urgent", and a lock is not granted
 * until they have been read (background_after_urgent).
 */
#include <stdbool.h>
#include <stddef.h>

#include "common/list.h"
#include "client/base/ensemble.h"
#include "fusefs/core/read/wait_queue.h"

struct core;
struct inode;

/* The priorities of background work, from highest to lowest. */
enum background_priority {
    BACKGROUND_URGENT,  /* inodes whose outdated state the kernel could use unchecked */
    BACKGROUND_CHANGED, /* inodes whose watch has fired, and newly listed znodes */
    BACKGROUND_WATCHES, /* jobs that restore the watches of directories */
    BACKGROUND_STALE,   /* inodes that were read in an earlier session */
    BACKGROUND_IDLE,    /* jobs that remove watches, or check for unreported changes */
    BACKGROUND_PRIORITY_COUNT,
};

struct background {
    unsigned window;
    /* Each queue holds either inodes (struct due_read) or jobs (struct background_job). */
    struct list queues[BACKGROUND_PRIORITY_COUNT];
    size_t due_count; /* number of inodes in the queues */
    size_t job_count;
    /* The remaining fields belong to background_after_urgent. It sends a barrier, which is a read
     * whose reply proves that all earlier reads have completed. */
    bool has_sent_urgent; /* an urgent read was sent late, after the last barrier read */
    bool has_barrier;     /* a barrier read is in flight, behind the urgent reads */
    struct list waiters;  /* callbacks that wait for the next barrier read */
    struct list covered;  /* callbacks that wait for the barrier read that is in flight */
};

void background_init(struct background *b, unsigned window);

/* Returns true if background work of this priority may send a request now. */
bool background_has_room(const struct core *core, enum background_priority priority);

/* Queues the inode for a background read. refresh_plan_after_wait chooses the reads when the inode
 * leaves the queue. An inode that is already queued keeps the higher of the two priorities. */
void background_defer(struct core *core, struct inode *inode, enum background_priority priority);
/* Removes the inode from the queue of background reads, if it is queued. */
void background_cancel(struct core *core, struct inode *inode);

/* Calls fn, possibly at once, when `requests` more background requests fit within the limit or none
 * is in flight. At shutdown, fn is called with is_due set to false. */
void background_submit(struct core *core, enum background_priority priority, unsigned requests,
                       zkc_after_fn fn, void *arg);

/* Returns true if the kernel could use outdated information about the inode without consulting the
 * daemon. */
bool background_is_urgent(const struct inode *inode);

/* Calls done, possibly at once, when all inodes that are now queued as BACKGROUND_URGENT have been
 * read, and the scan after a new session has finished. */
void background_after_urgent(struct core *core, done_fn done, void *arg);

/* Returns the number of queued inodes and jobs, plus 1 during a scan, for the gauge of pending
 * requests. */
size_t background_count(const struct core *core);

/* ---- for mount_step -------------------------------------------------------------------------- */

/* Starts or restarts the scan that follows a new session. The scan queues a read of each needed
 * inode that has lost its watches. */
void background_scan_begin(struct core *core);
/* Processes one inode at once, as the scan after a new session would when it reaches the inode. */
void background_scan_one(struct core *core, struct inode *inode);
/* Continues the scan after a new session, for at most `window` inodes. */
void background_scan_some(struct core *core);

/* Starts as much queued work as the limit on background requests allows. Call this at the end of
 * each step. */
void background_run(struct core *core);

/* Calls all callbacks that wait in background_after_urgent with ZKC_OFFLINE. This is for outages,
 * in which no server will reply soon. */
void background_release_waiters(struct core *core);

/* Releases the callers of background_after_urgent, and cancels all queued jobs by calling them with
 * is_due set to false. */
void background_stop(struct core *core);

#endif
