/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_DEFERRED_UNLINK_H
#define FUSEFS_CORE_COMPAT_DEFERRED_UNLINK_H

/*
 * Files that are about to be written anew, by programs that take the old one out of the way first and mean the same
 * file: an editor renames it onto a scratch file's name, f -> f~, and install deletes it (delete.c has when that is
 * believed). So ZooKeeper is not told yet: the bytes go to the scratch file, if there is one, and f is away, that
 * is, not shown in this mount.
 *
 *   f is created again, or something is renamed to it    the first znode takes it, as one setData; it has
 *                                                        kept its czxid, ACL and watchers
 *   the process ends, or 5 s pass                        it was none of these: f~ is created and f deleted in one
 *                                                        multi, as any rename; f alone if there is no f~. The end of
 *                                                        a process in another PID namespace cannot be seen
 *
 * The second is one of the chores (writeback_timer.h). If f was changed elsewhere meanwhile, it is shown again.
 */
#include <stdbool.h>
#include <sys/types.h>

#include "common/list.h"

struct core;
struct inode;
struct listing;
struct Stat;

struct deferred_unlinks {
    struct list all;     /* struct deferred_unlink */
    struct list waiters; /* struct deferred_unlink_waiter */
};

void deferred_unlinks_init(struct deferred_unlinks *all);
void deferred_unlinks_fini(struct deferred_unlinks *all);

/* Hides the znode at path, which has this Stat, on behalf of that thread. copy is the scratch file with its bytes; NULL: there
 * is none. */
void deferred_unlink_add(struct core *core, const char *path, const struct Stat *stat,
                         struct inode *copy, pid_t thread);

/* Whether the name in dir is away. */
bool deferred_unlink_is_pending(const struct core *core, const struct inode *dir, const char *name);

/* Shows the znode at path again, for who is about to write it. False: it is not away, or is being deleted already. */
bool deferred_unlink_cancel(struct core *core, const char *path);

/* Takes what is away out of a directory's names; *names is replaced. False without memory. */
bool deferred_unlink_hide_names(const struct core *core, const struct inode *dir,
                                struct listing **names);

/* Calls done once nothing at path and below is away any more: before what ZooKeeper would refuse for its sake. That is at once
 * if nothing is. */
void deferred_unlink_flush(struct core *core, const char *path, void (*done)(void *arg), void *arg);

/* Lets all go on who wait for that, since the session is closed. */
void deferred_unlink_stop(struct core *core);

/* ---- for writeback_timer.c ------------------------------------------------------------------------------------------------------ */

/* Asks whether the threads that have put files away still run. */
void deferred_unlink_query(struct core *core);
/* Takes in that one does not. */
void deferred_unlink_note_exit(struct core *core, pid_t thread);
/* Begins to rename or delete in ZooKeeper what nobody is going to write again. */
void deferred_unlink_start_due(struct core *core);

#endif
