/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_TREE_WATCH_H
#define FUSEFS_CORE_READ_TREE_WATCH_H

/*
 * Replaces the watches on the files of a large directory with one recursive watch (zkc_watch_tree),
 * so that the servers keep fewer watches. The directory also keeps its child watch (child_watch.h).
 * The recursive watch reports everything that the individual watches would, and also covers a
 * directory that has too many files to watch individually. A directory that is known to have
 * subdirectories gets no recursive watch, because the watch would report every change below them.
 *
 * When the mount starts to watch all children of a large directory (fetch_arm), it sets the
 * recursive watch first, so that the files need no watches of their own:
 *
 *      listing known --> add recursive watch --> read the files, setting no watches --> armed
 *
 * A directory whose children are all watched ("armed") may become large later. Also, libzookeeper
 * sets the watches of the files again on each new connection. In both cases the mount adds the
 * recursive watch, and then removes the watches of the files:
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
    /* True if a recursive watch has just been removed. The lock code must be notified, because a
     * lock may have relied on that watch. mount_step does so, and resets this flag. */
    bool has_ended;
};

void tree_watches_init(struct tree_watches *all);

/* Returns true if the directory is large enough for a recursive watch, and in that case adds it to
 * the list of large directories. */
bool tree_watch_note_large(struct core *core, struct inode *dir);

/* Sets a recursive watch on a directory for which fetch_arm is running. Then reads the directory's
 * children, as part of the batch of reads `arming`. Returns false, without sending anything, if the
 * directory should not get a recursive watch. */
bool tree_watch_first(struct core *core, struct inode *dir, struct fetch_batch *arming);

/* Removes the directory's recursive watch if one of its children has turned out to be a directory.
 * The directory's watch state is then reset, so that the directory is read again. Does nothing if
 * the directory has too many children to watch individually. Call this after all children have been
 * read. */
void tree_watch_check(struct core *core, struct inode *dir);

/* Removes the directory's recursive watch, if it has one, and sets individual watches on the znodes
 * that relied on it. */
void tree_watch_end(struct core *core, struct inode *dir);

/* Sets a recursive watch on a directory whose children are already watched, if the directory has
 * become large. Does nothing if the directory should not get such a watch, for example because it
 * has subdirectories. */
void tree_watch_later(struct core *core, struct inode *dir);

/* Restores the recursive watches on a new connection, which starts without them. This applies to
 * each large directory that is still watched and should still have such a watch. */
void tree_watch_on_connected(struct core *core);

#endif
