/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_CHILD_WATCH_H
#define FUSEFS_CORE_READ_CHILD_WATCH_H

/*
 * Keeps a child watch on every directory whose listing is cached, even if the directory also has a
 * recursive watch. A recursive watch alone is not enough, because the server omits its events for
 * children whose ACL denies access. The events of a child watch depend only on the directory's ACL.
 *
 * The child watch reports that the listing has changed. The events of the recursive watch name the
 * created and deleted children. If the directory's cversion confirms that these events are
 * complete, the mount applies them, and need not transfer the whole listing (listing_delta.h):
 *
 *      child event --> set the watch again, --> cversion matches the events: apply them
 *                      and read the Stat    +-> cversion does not match: getChildren
 */
#include <stdbool.h>

struct core;
struct inode;

/* Sets the directory's child watch, and compares its Stat with the cached listing. */
void child_watch_renew(struct core *core, struct inode *dir);

/* Sets the child watch again if the inode is a directory whose listing is covered only by a
 * recursive watch. */
void child_watch_ensure(struct core *core, struct inode *inode);

/*
 * Records that the inode's child watch has fired. Returns true if the caller must refresh the
 * listing now.
 *
 * Returns false if the directory's recursive watch has reported only changes to lock znodes. The
 * child watch is then renewed after a delay, so that a contended lock does not cause requests from
 * every mount.
 */
bool child_watch_on_event(struct core *core, struct inode *inode);

#endif
