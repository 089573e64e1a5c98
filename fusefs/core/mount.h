/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_MOUNT_H
#define FUSEFS_CORE_MOUNT_H

/*
 * START HERE. The logic of a mount is one pure function: mount_step handles one event and returns
 * the actions to take. This core has no clock, thread, lock or file descriptor. Those belong to the
 * I/O layer, fusefs/runtime.
 *
 *      events.h                                    actions.h
 *      FUSE request ---------+                +--> FUSE reply
 *      ZooKeeper reply ------+                +--> ZooKeeper request
 *      watch event ----------+--> mount_step -+--> invalidate the kernel's cache
 *      session state --------+                +--> raise an inotify event
 *      timer expired --------+                +--> query /proc
 *      action completed -----+                +--> start a timer
 *
 * A step is one call of mount_step. The event helper is a child process whose system calls on the
 * mount make the kernel raise inotify events. In a takeover, a new daemon (the successor) continues
 * the mount from the state that the previous daemon (the predecessor) has saved.
 *
 * The caller guarantees the following:
 *
 *      1. Steps do not overlap.
 *      2. Every action is executed, in order, after its step has returned.
 *      3. ZooKeeper requests are sent in the order of their steps, and each gets one
 *         MOUNT_ON_REPLY.
 *      4. MOUNT_ON_NOTIFY comes from one of two notifier threads, which serve no FUSE requests.
 *         Only their steps return actions that block. At most one of these threads waits for the
 *         event helper, so the other is free to send invalidations.
 *      5. An OP_RELEASE is handled before any operation that the kernel sent after it. This is
 *         called the release barrier.
 *
 * Read core.h next for the layers, and file/handle.h for open files.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fusefs/core/actions.h"
#include "fusefs/core/events.h"
#include "fusefs/core/predecessor.h"

struct ACL_vector;
struct core;
struct fusefs_options;
struct record_log;

/* The default limit on background requests in flight; see read/background.h. */
enum { MOUNT_WINDOW = 512 };

/* If a directory has at least this many entries, the mount sets the watches on all entries with a
 * single setWatches request, and reads each entry with a single getACL. */
enum { MOUNT_SERIES_MIN = 8 };

/* The settings of a new mount. The pointers are borrowed for the mount's lifetime. */
struct mount_setup {
    const struct fusefs_options *options;
    const struct ACL_vector *new_acl; /* the default ACL of new znodes */
    const char *host;                 /* this host's name, for lock znodes */
    bool is_privileged;               /* the daemon runs as root */
    bool logs_calls;                  /* log failed calls, at the debug level */
    /* The limit on background requests in flight, or 0 for the default, MOUNT_WINDOW. */
    unsigned window;
    unsigned series_min; /* overrides MOUNT_SERIES_MIN if not 0 */
    uint64_t seed;       /* a random seed for hash tables */
    uint8_t secret[16];  /* random bytes from which the GUIDs in lock names derive */
};

/* Returns a mount with an empty cache. */
struct core *mount_new(const struct mount_setup *setup);

/* Handles the event and fills in actions, which need not be initialized. Cannot fail: errors become
 * replies. */
void mount_step(struct core *core, const struct mount_event *event, struct mount_actions *actions);

/* Checks the core's invariants. Returns a static string that describes the first broken invariant,
 * or NULL if all invariants hold. The function visits every inode, so only tests and the simulator
 * call it. */
const char *mount_find_broken_invariant(struct core *core);

/*
 * Appends to the log the state that the next daemon needs in order to take over the mount. Appends
 * the whole state if is_whole is true, and otherwise the changes since the last call.
 *
 * Call this function after each mount_step, and before executing the returned actions. Otherwise
 * the next daemon cannot continue from the log. The call may be skipped if mount_actions.only_reads
 * is set.
 */
void mount_save(struct core *core, struct record_log *log, bool is_whole);

/* Starts an incremental copy of the mount's whole state. Each later call of mount_save appends a
 * few hundred more inodes to the log. */
void mount_begin_copy(struct core *core);
/* Returns true while the copy of the mount's state that mount_begin_copy started is in progress.
 * Once the copy is complete, a daemon that takes over the mount no longer needs the log records
 * from before the copy. */
bool mount_is_copying(const struct core *core);

/* Returns the number of inodes. A copy of the mount's whole state has roughly one record for each
 * inode. */
size_t mount_inode_count(const struct core *core);

/* Returns true if a ZooKeeper write is in flight, or if an operation is waiting for a deferred
 * unlink to finish. */
bool mount_is_changing(const struct core *core);
/* Returns true if the mount is still trying to cancel a ZooKeeper write after MOUNT_ON_LEAVE. If
 * the cancellation succeeds, the write is never sent and ends with ZKC_WITHDRAWN. The FUSE request
 * that issued the write then fails with EINTR. */
bool mount_is_withdrawing(const struct core *core);

/* Returns true if a program that still holds a lock has read the attribute user.zk.lease within
 * the last session timeout. Closing the session now could release the lock of a running job. */
bool mount_has_lease(const struct core *core, int64_t now_ms);

/* Returns true if the watch event concerns a directory that is marked with user.zk.quiet: either
 * its list of entries or the data of one of its entries has changed. */
bool mount_is_quiet_event(const struct core *core, int type, const char *path);

/* Calls fn for each file that still exists only in memory, so that the caller can rescue the
 * contents. Deleted files and files with a write error are skipped. New files that are still being
 * written are skipped too, unless they were opened with O_APPEND and are not empty. */
void mount_each_unstored(const struct core *core,
                         void (*fn)(void *arg, const char *path, const char *bytes, size_t len),
                         void *arg);

/* Frees the mount. Call this after the last call of mount_step. */
void mount_free(struct core *core);

#endif
