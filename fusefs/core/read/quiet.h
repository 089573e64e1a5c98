/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_QUIET_H
#define FUSEFS_CORE_READ_QUIET_H

/*
 * Directories with the attribute user.zk.quiet. The mount reads and announces a change of a file there only if the file is open, or
 * was opened since its last MODIFY event. Otherwise it only invalidates the kernel's attributes, and the file has no data watch
 * until its next use reads it. So a watcher that opens a file after each event misses nothing, and other files cost no request.
 *
 * A descriptor that waits in flock(2) does not count as open. Otherwise each waiter would read what every earlier holder writes.
 *
 * A quiet directory is armed as one of too many files (watch_state.h), and has no recursive watch, which would send each change to
 * each mount.
 */
#include <stdbool.h>

struct core;
struct inode;

/* Marks the directory, until it is deleted or the mount ends. */
void quiet_mark(struct core *core, struct inode *dir);

/* Whether the mount leaves the changes of this inode unread. */
bool quiet_skips(const struct inode *inode);

/* Records an open of the file, before it is known whether that succeeds. */
void quiet_note_open(struct inode *inode);
/* Records that a MODIFY event of the file has been queued. */
void quiet_note_event(struct inode *inode);
/* Reads a file that has just got a descriptor, if a change of it may have been skipped. */
void quiet_catch_up(struct core *core, struct inode *inode);

/* Count a descriptor that waits for a lock. The end reads a skipped change, and background_after_urgent waits for that. */
void quiet_begin_lock_wait(struct inode *inode);
void quiet_end_lock_wait(struct core *core, struct inode *inode);

#endif
