/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_LOCK_RUN_H
#define FUSEFS_CORE_LOCK_LOCK_RUN_H

/* How the steps of a lock are taken and carried out; private to this folder. */
#include <stdbool.h>
#include <stdint.h>

#include "fusefs/core/lock/lock_sm.h"

struct core;
struct inode;
struct lock;

/* Takes the lock's step for the event, and carries it out. That may free the lock, and no other. */
void lock_take(struct lock *l, const struct lock_event *ev);

/* Takes the step for an event that has nothing but its type. */
void lock_take_plain(struct lock *l, enum lock_event_type type);

/* Gives a reference back, which may free the lock. */
void lock_unref(struct lock *l);

/* Tells whoever has the lock so, as soon as the kernel knows all that happened before. */
void lock_notify_owner(struct lock *l);

/* Returns the lock that this owner holds of the file, and has been told of; NULL: none. */
struct lock *lock_find_granted(const struct core *core, const struct inode *inode, uint64_t owner,
                               bool is_flock);

/* Returns the path of the znode whose children are the entries of the file's locks. The caller frees it. */
char *lock_queue_path(const struct core *core, const struct inode *inode);

/* ---- lock_send.c ------------------------------------------------------------------------------------------------------- */

/* Asks the ensemble, and takes the step of the answer, which gives a reference on the lock back. name: of the entry that a WATCH
 * or a CHECK looks at. */
void lock_send(struct lock *l, enum lock_action request, const char *name);

/* Takes the step of the answer to LOCK_ACTION_COMMIT. */
void lock_on_committed(void *lock, int rc);

/* Deletes an entry of a create that was sent twice. */
void lock_send_delete_extra(struct lock *l, const char *name);

#endif
