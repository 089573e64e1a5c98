/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_UNWATCH_H
#define FUSEFS_CORE_READ_UNWATCH_H

/*
 * Removes watches that nobody needs any more at the server, where each takes memory until it fires:
 * those of inodes that the kernel has forgotten, and whose directory is not armed. Not at once,
 * since what was looked at is often looked at again, and not all together:
 *
 *      inode freed --> table.dropped --> rested, a second or two --> removeWatches, some at a time
 *                                          |
 *                                          +--> the path has an inode again: kept
 *
 * The end of a removal counts as if the watch had fired: what lives at the path by then, and thinks that it is watched, is read
 * again. A session's answers arrive in order, so nothing else can have lost a watch.
 *
 * ZooKeeper 3.4 cannot remove watches. There they stay until they fire or the connection ends.
 */
#include <stdbool.h>

#include "common/list.h"

struct core;

struct unwatch {
    struct list rested;  /* struct dropped_watch */
    unsigned in_flight;  /* removals without an answer yet */
};

void unwatch_init(struct unwatch *u);
void unwatch_fini(struct core *core);

/* Begins to remove watches, and goes on until the session is closed. */
void unwatch_start(struct core *core);

/* Forgets all that were to be removed, since a new session has none. */
void unwatch_new_session(struct core *core);

#endif
