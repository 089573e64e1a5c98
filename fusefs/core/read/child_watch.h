/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_CHILD_WATCH_H
#define FUSEFS_CORE_READ_CHILD_WATCH_H

/*
 * Every directory whose listing is cached has a child watch of its own. A recursive watch is no substitute: servers filter its
 * events by the ACL of each znode, and those of a child watch by the ACL of the directory.
 *
 * The child watch reports that the listing has changed. The recursive watch only saves the transfer of the names
 * (listing_delta.h):
 *
 *      child event --> set the watch again, read the Stat --> cversion matches the events: apply them
 *                                                         +-> it does not: getChildren
 */
#include <stdbool.h>

struct core;
struct inode;

/* Sets the directory's child watch, and compares its Stat with the cached listing. */
void child_watch_renew(struct core *core, struct inode *dir);

/* Renews the watch if the inode is a directory that only a recursive watch covers. */
void child_watch_ensure(struct core *core, struct inode *inode);

/* Records a child event. Returns whether the listing has to be refreshed now. If the recursive watch has reported only lock
 * entries, the watch is renewed after a pause instead, so that a contended lock does not cause requests from every mount. */
bool child_watch_on_event(struct core *core, struct inode *inode);

#endif
