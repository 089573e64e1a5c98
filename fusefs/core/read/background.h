/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_BACKGROUND_H
#define FUSEFS_CORE_READ_BACKGROUND_H

/*
 * Limits the number of background requests, which are the requests that no program waits for. Most
 * background work starts only while fewer than `window` such requests are in flight. Until then it
 * is queued by priority, and starts as replies arrive. Some reads bypass this limit, such as the
 * rereads after this mount's own writes. A program's requests are never held back, so at the server
 * they usually wait behind no more than about `window` background requests.
 *
 *      watch event, new name --> room? --yes--> read
 *                                  | no           ^
 *      new session --> scan -------+--> queued ---+  by priority, when a reply makes room
 *
 * An inode is queued at most once, and the reads that it needs are chosen when it leaves the queue.
 * So further events, or another new session, add no work. A queued inode lacks a watch, so its
 * attributes are invalidated in the kernel. An operation that needs the inode reads it on demand.
 *
 * The kernel uses some cached information without consulting the daemon: negative entries, the
 * types of path components, and mapped pages. An inode for which this information may be outdated
 * is "urgent". No lock is granted until all urgent inodes have been read (background_after_urgent).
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
    BACKGROUND_URGENT,  /* inodes whose outdated state the kernel could use without asking */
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
    bool has_sent_urgent; /* an urgent read has left the queue since the last barrier read */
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
/* Makes a queued inode urgent because it has just been opened. During an outage, an open does not
 * read the inode itself. */
void background_note_open(struct core *core, struct inode *inode);
/* Removes the inode from the queue of background reads, if it is queued. */
void background_cancel(struct core *core, struct inode *inode);

/* Calls fn as soon as the limit on background requests allows `requests` more of them, or no
 * background request is in flight. The call also waits for a connection, and for queued work of the
 * same or a higher priority. fn may be called before this function returns. At shutdown, fn is
 * called with is_due set to false. */
void background_submit(struct core *core, enum background_priority priority, unsigned requests,
                       zkc_after_fn fn, void *arg);

/* Returns true if the kernel could use outdated information about the inode without consulting the
 * daemon. */
bool background_is_urgent(const struct inode *inode);

/* Calls done once all inodes that are now queued as BACKGROUND_URGENT have been read, and any scan
 * of the cache after a new session has finished. done may be called before this function returns.
 * An outage or a shutdown can end the wait early; see background_release_waiters. */
void background_after_urgent(struct core *core, done_fn done, void *arg);

/* Works like background_after_urgent, but also waits for the reads that earlier watch events have
 * caused. Those reads may be in flight, or delayed because a directory changes rapidly. */
void background_after_events(struct core *core, done_fn done, void *arg);

/* Returns the number of queued inodes and jobs, plus 1 while the cache is being scanned after a new
 * session. The result is used in the statistics of pending requests. */
size_t background_count(const struct core *core);

/* ---- for mount_step -------------------------------------------------------------------------- */

/* Starts or restarts the scan of the cached inodes that follows a new session. The scan queues a
 * read of each inode that is still needed and has lost its watches. */
void background_scan_begin(struct core *core);
/* Handles one inode at once, without waiting for the scan of the cache that follows a new session
 * to reach it. */
void background_scan_one(struct core *core, struct inode *inode);
/* Like background_scan_one, for a file that its large directory may be about to free. The file must
 * still be needed. It stays cached until it has been reread. */
void background_keep(struct core *core, struct inode *file);
/* Records that the znode of a queued inode has changed. If only background_keep has saved the inode
 * from being freed, its read moves ahead, so that the change is reported as promptly as that of an
 * uncached file. Other inodes keep their place, behind changes that may have been made earlier. */
void background_note_change(struct core *core, struct inode *inode);
/* Calls background_keep for the directory's files, if the scan of the cache that follows a new
 * session is still running. Subdirectories are left out, because one that stays cached prevents a
 * recursive watch. */
void background_scan_files(struct core *core, struct inode *dir);
/* Continues the scan of the cache that follows a new session. One call visits at most
 * background.window inodes. */
void background_scan_some(struct core *core);

/* Starts as much queued work as the limit on background requests allows. Call this at the end of
 * each mount_step. */
void background_run(struct core *core);

/* Ends all waits in background_after_urgent, by calling their callbacks with ZKC_OFFLINE. Use this
 * during an outage, when no server will reply soon. */
void background_release_waiters(struct core *core);

/* Releases the callers of background_after_urgent, and cancels all queued jobs by calling them with
 * is_due set to false. */
void background_stop(struct core *core);

#endif
