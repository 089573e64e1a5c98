/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_AWAY_H
#define FUSEFS_CORE_FILE_AWAY_H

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
 * The second is one of the chores (chores.h). If f was changed elsewhere meanwhile, it is shown again.
 */
#include <stdbool.h>
#include <sys/types.h>

#include "common/list.h"

struct core;
struct inode;
struct listing;
struct Stat;

struct aways {
    struct list all;     /* struct away */
    struct list waiters; /* struct away_waiter */
};

void aways_init(struct aways *all);
void aways_fini(struct aways *all);

/* Hides the znode at path, which has this Stat, on behalf of that thread. copy is the scratch file with its bytes; NULL: there
 * is none. */
void away_add(struct core *core, const char *path, const struct Stat *stat, struct inode *copy,
              pid_t thread);

/* Whether the name in dir is away. */
bool away_is(const struct core *core, const struct inode *dir, const char *name);

/* Shows the znode at path again, for who is about to write it. False: it is not away, or is being deleted already. */
bool away_take(struct core *core, const char *path);

/* Takes what is away out of a directory's names; *names is replaced. False without memory. */
bool away_hide_names(const struct core *core, const struct inode *dir, struct listing **names);

/* Calls done once nothing at path and below is away any more: before what ZooKeeper would refuse for its sake. That is at once
 * if nothing is. */
void away_settle(struct core *core, const char *path, void (*done)(void *arg), void *arg);

/* Lets all go on who wait for that, since the session is closed. */
void away_stop(struct core *core);

/* ---- for chores.c ------------------------------------------------------------------------------------------------------ */

/* Asks whether the threads that have put files away still run. */
void away_peek(struct core *core);
/* Takes in that one does not. */
void away_note_ended(struct core *core, pid_t thread);
/* Begins to rename or delete in ZooKeeper what nobody is going to write again. */
void away_settle_due(struct core *core);

#endif
