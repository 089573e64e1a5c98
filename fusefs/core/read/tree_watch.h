/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_TREE_WATCH_H
#define FUSEFS_CORE_READ_TREE_WATCH_H

/*
 * Replaces the watches on the files of a large directory with one recursive watch (zkc_watch_tree),
 * so that the servers keep fewer watches. The directory also keeps its child watch (child_watch.h).
 * The mount receives the same events as before, and receives more if the directory has too many
 * files to watch individually. A directory with subdirectories gets no recursive watch, because the
 * watch would report every change below them.
 *
 * While a directory is being armed (fetch_arm), the recursive watch is set first:
 *
 *      listing known --> add recursive watch --> read the files, setting no watches --> armed
 *
 * An armed directory may become large later. Also, libzookeeper sets the watches of the files again
 * on each new connection. In both cases those watches are removed afterwards:
 *
 *      armed --> add recursive watch --> remove the files' watches at the server, in batches
 *
 * After a lost connection the watches are removed slowly, because a thousand mounts may have
 * reconnected at the same moment.
 */
#include <stdbool.h>

#include "common/list.h"

struct core;
struct fetch_batch;
struct inode;

/* Lists the directories that have been large enough for a recursive watch, so that the mount need
 * not search for them on a new connection. */
struct tree_watches {
    struct list dirs; /* struct inode_tree_watch, one for each directory */
    struct list due;  /* directories whose watch is still to be restored on this connection */
    bool has_job;
    /* A recursive watch, on which a lock may have relied, has been removed. mount_step resets this
     * flag. */
    bool has_ended;
};

void tree_watches_init(struct tree_watches *all);

/* Returns true if the directory is large enough for a recursive watch, and in that case adds it to
 * the list of large directories. */
bool tree_watch_note_large(struct core *core, struct inode *dir);

/* Sets a recursive watch on a directory for which fetch_arm is running, and then reads its children
 * as part of the batch `arming`. Returns false, without sending anything, if the directory should
 * not get a recursive watch. */
bool tree_watch_first(struct core *core, struct inode *dir, struct fetch_batch *arming);

/* Removes the recursive watch of a directory whose children have all been read, if any child is a
 * directory. In that case it also resets the directory's watch state, so that the directory is read
 * again. */
void tree_watch_check(struct core *core, struct inode *dir);

/* Removes the directory's recursive watch, if it has one, and sets individual watches on the znodes
 * that relied on it. */
void tree_watch_end(struct core *core, struct inode *dir);

/* Sets a recursive watch on a directory whose children are already watched, if the directory has
 * become large. */
void tree_watch_later(struct core *core, struct inode *dir);

/* Restores the recursive watches of all large directories on a new connection, which starts without
 * them. */
void tree_watch_on_connected(struct core *core);

#endif
