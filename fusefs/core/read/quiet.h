/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_QUIET_H
#define FUSEFS_CORE_READ_QUIET_H

/*
 * Implements quiet directories, which are directories with the attribute user.zk.quiet. When a
 * regular file in such a directory changes, the mount reads it and raises an inotify event only if
 * the file is open, or was opened since its last MODIFY event. Otherwise the mount only invalidates
 * the kernel's attributes, and the file has no data watch until it is next used. So a watcher that
 * opens a file after each event misses nothing, and the other files cost no requests.
 *
 * A descriptor that is waiting in flock(2) does not count as open. Otherwise each waiter would read
 * what every earlier holder of the lock writes.
 *
 * The children of a quiet directory are not watched individually, just as in a directory with too
 * many files (watch_state.h). A quiet directory has no recursive watch either, since that would
 * send every change to every mount.
 */
#include <stdbool.h>

struct core;
struct inode;

/* Marks the directory as having user.zk.quiet. The mark lasts until the directory is deleted or the
 * mount ends. */
void quiet_mark(struct core *core, struct inode *dir);

/* Returns true if the mount does not read changes of this inode, because it is an unused file in a
 * directory with user.zk.quiet. */
bool quiet_skips(const struct inode *inode);

/* Records an attempt to open the file, before it is known whether the open succeeds. */
void quiet_note_open(struct inode *inode);
/* Records that a MODIFY event of the file has been queued. */
void quiet_note_event(struct inode *inode);
/* Schedules a read of a file that has just been opened, if the mount may have skipped a change of
 * the file because of user.zk.quiet. */
void quiet_catch_up(struct core *core, struct inode *inode);

/* These two functions record that a descriptor of the file starts and stops waiting for a lock.
 * When the wait ends, the mount reads any change of the file that it skipped because of
 * user.zk.quiet. background_after_urgent waits for that read. */
void quiet_begin_lock_wait(struct inode *inode);
void quiet_end_lock_wait(struct core *core, struct inode *inode);

#endif
