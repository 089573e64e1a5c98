/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_LOCK_RUN_H
#define FUSEFS_CORE_LOCK_LOCK_RUN_H

/* Drives the state machine of a cluster-wide lock (lock_sm.h), and executes the resulting actions.
 * This header is private to the lock directory. */
#include <stdbool.h>
#include <stdint.h>

#include "fusefs/core/lock/lock_sm.h"

struct core;
struct handle;
struct inode;
struct lock;

/* Feeds the event to the lock's state machine, and executes the resulting actions. This may free
 * the lock, but never frees another lock. */
void lock_take(struct lock *l, const struct lock_event *ev);

/* Calls lock_take with an event that has only a type. */
void lock_take_plain(struct lock *l, enum lock_event_type type);

/* Drops a reference to the lock, and frees the lock if that was the last reference. */
void lock_unref(struct lock *l);

/* Replies to the process that has acquired the lock, as soon as all earlier changes have been
 * invalidated in the kernel's caches. */
void lock_notify_owner(struct lock *l);

/* Returns the lock on the inode that has been granted to this owner, or NULL if there is none. */
struct lock *lock_find_granted(const struct core *core, const struct inode *inode, uint64_t owner,
                               bool is_flock);

/* Returns the path of the inode's lock queue, which is the znode whose children represent the
 * holders and waiters. The caller frees the path. */
char *lock_queue_path(const struct core *core, const struct inode *inode);

/* ---- lock_send.c ----------------------------------------------------------------------------- */

/* Sends the lock's request to the ensemble. When the reply arrives, feeds it to the state machine
 * and drops the reference to the lock that the caller has handed over. name is the queue entry that
 * a WATCH or CHECK request reads. */
void lock_send(struct lock *l, enum lock_action request, const char *name);

/* Feeds the result of LOCK_ACTION_COMMIT to the lock's state machine. */
void lock_on_committed(void *lock, int rc);

/* Deletes a duplicate queue entry that was left by a create that was sent twice. */
void lock_send_delete_extra(struct lock *l, const char *name);

#endif
