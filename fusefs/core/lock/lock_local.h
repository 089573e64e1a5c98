/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_LOCK_LOCAL_H
#define FUSEFS_CORE_LOCK_LOCK_LOCAL_H

/*
 * Uses this mount's own locks to avoid listing a lock queue in ZooKeeper. This header is private to
 * the lock directory.
 *
 * A waiter normally lists the queue when it joins and again when it wakes up, so n waiters transfer
 * n * n names. Both listings can be skipped if the preceding sequence number belongs to an
 * exclusive lock of this mount. No entry can come between the two locks. Once the earlier lock is
 * held, there is no entry ahead of it either.
 */
#include <stdbool.h>

struct lock;

/* Returns true if another lock of this mount is held or waiting in the same queue as l. */
bool lock_local_has_rival(const struct lock *l);

/* Returns this mount's exclusive lock whose queue entries immediately precede the entries of l, or
 * NULL. The result is also NULL if that lock has the same owner as l or is leaving the queue, or if
 * l is an upgrade. */
const struct lock *lock_local_predecessor(const struct lock *l);

/* Call this when l deletes its queue entries. If l was held exclusively and a waiter of this mount
 * directly follows it, marks that waiter as first in the queue. The waiter must already be watching
 * l's last entry, and l's owner must have no other lock in the queue. */
void lock_local_hand_over(const struct lock *l);

#endif
