/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_DEFERRED_UNLINK_H
#define FUSEFS_CORE_COMPAT_DEFERRED_UNLINK_H

/*
 * Deferred unlink and rename, for programs that remove a file just before they write it again: an editor renames f to f~, and
 * install unlinks it (replacers.h). The znode is only hidden in this mount; after a rename, the scratch file f~ has its bytes.
 *
 *      f is created again, or renamed over    one setData; the znode keeps its czxid, ACL and watchers
 *      ... with another mode or owner         one multi deletes f and creates it empty, with the same grants
 *      the process exits, or 5 s pass         one multi deletes f, and creates f~ if there is one
 *
 * The writeback timer drives the second case. It cannot see a process exit in another PID namespace. If another client has
 * changed f meanwhile, f reappears.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/list.h"
#include "fusefs/core/read/wait_queue.h"

struct ACL_vector;
struct core;
struct inode;
struct listing;
struct metadata;
struct request;
struct Stat;

struct deferred_unlinks {
    struct list all;     /* struct deferred_unlink */
    struct list waiters; /* struct deferred_unlink_waiter */
};

void deferred_unlinks_init(struct deferred_unlinks *all);
void deferred_unlinks_fini(struct deferred_unlinks *all);

/* Hides the znode at path, which has this Stat and ACL, on behalf of that thread. copy is the scratch file with its bytes; NULL:
 * there is none. */
void deferred_unlink_add(struct core *core, const char *path, const struct Stat *stat,
                         const struct ACL_vector *acl, struct inode *copy, pid_t thread);

/* Whether the name in dir is hidden. */
bool deferred_unlink_is_pending(const struct core *core, const struct inode *dir, const char *name);

/* Returns the czxid of the znode that is hidden at the path; 0: there is none. */
int64_t deferred_unlink_czxid(const struct core *core, const char *path);

/* Unhides the znode for a caller that is about to write it. False: it is not hidden, its delete has begun, or its metadata
 * is not that which is wanted, unless that is NULL. */
bool deferred_unlink_cancel(struct core *core, const char *path, const struct metadata *wanted);

/* Replaces the hidden znode by an empty file with its grants and this metadata, on behalf of the request. Other hosts never find
 * the name free. If done does not get ZOK, the old file reappears. False: it is not hidden, or its delete has begun. */
bool deferred_unlink_replace(struct request *r, const char *path, const struct metadata *metadata,
                             done_fn done, void *arg);

/* Removes the hidden names from a listing; *names is replaced. False without memory. */
bool deferred_unlink_hide_names(const struct core *core, const struct inode *dir,
                                struct listing **names);

/* Executes the deferred unlinks at and below path, then calls done; at once if there are none. */
void deferred_unlink_flush(struct core *core, const char *path, void (*done)(void *arg), void *arg);

/* Wakes all waiters, since the session is closed. */
void deferred_unlink_stop(struct core *core);

/* ---- for writeback_timer.c ----------------------------------------------------------------------------------------------- */

/* Queries whether the threads that unlinked the files still run. */
void deferred_unlink_query(struct core *core);
/* Records that one has exited. */
void deferred_unlink_note_exit(struct core *core, pid_t thread);
/* Starts the unlinks whose deadline has passed. */
void deferred_unlink_start_due(struct core *core);

#endif
