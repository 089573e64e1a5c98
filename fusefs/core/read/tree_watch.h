/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_TREE_WATCH_H
#define FUSEFS_CORE_READ_TREE_WATCH_H

/*
 * One watch for the files of a large directory, beside its child watch (child_watch.h): zkc_watch_tree. What the
 * mount knows and is told stays the same, and in a directory of too many files to know each it is told more; the servers keep
 * less. A directory that has directories in it is left as it is, because its watch would tell of all that happens below them.
 *
 *      its names are known --> a watch of the tree --> the files are read, and leave no watches --> armed
 *
 *      it has become large, or there is a new connection, for which libzookeeper has set the files' watches again:
 *      armed --> a watch of the tree --> theirs are removed at the server, some at a time
 *
 * After a lost connection they are removed slowly: a thousand mounts may have come back together.
 */
#include <stdbool.h>

#include "common/list.h"

struct core;
struct fetch_batch;
struct inode;

/* The directories that have been large, so that a new connection need not search for them. */
struct tree_watches {
    struct list dirs; /* struct inode */
    struct list due;  /* those that this connection has not reached yet */
    bool has_job;
    bool has_ended; /* a watch, on which a lock may have relied; mount_step resets it */
};

void tree_watches_init(struct tree_watches *all);

/* Registers the directory if it is large, and returns whether it is. */
bool tree_watch_note_large(struct core *core, struct inode *dir);

/* Watches the tree of a directory that is being armed, and then reads its children as part of that batch. False: the directory
 * wants no such watch, and nothing has been done. */
bool tree_watch_first(struct core *core, struct inode *dir, struct fetch_batch *arming);

/* Ends the watch of a directory whose children have all been read, if there are directories among them. Its watch state then
 * says that it has to be read again. */
void tree_watch_check(struct core *core, struct inode *dir);

/* Ends the directory's watch, if it has one, and gives the znodes that relied on it their own. */
void tree_watch_end(struct core *core, struct inode *dir);

/* Watches the tree of an armed directory that has become a large one. */
void tree_watch_later(struct core *core, struct inode *dir);

/* Watches the trees of all large directories on a new connection, which has no such watches yet. */
void tree_watch_on_connected(struct core *core);

#endif
