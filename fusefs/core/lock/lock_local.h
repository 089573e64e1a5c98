/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_LOCK_LOCK_LOCAL_H
#define FUSEFS_CORE_LOCK_LOCK_LOCAL_H

/*
 * What this mount's locks show of a queue without a listing; private to this folder. A waiter lists the queue when it joins and
 * when it wakes, so n waiters transfer n * n names. Neither is needed after an exclusive local lock with the preceding sequence
 * number: no entry can come between the two, and none is before a holder.
 */
#include <stdbool.h>

struct lock;

/* Whether another local lock holds or waits in the lock's queue. */
bool lock_local_has_rival(const struct lock *l);

/* Returns the exclusive local lock whose entries immediately precede those of l, or NULL. */
const struct lock *lock_local_predecessor(const struct lock *l);

/* Call this when l deletes its entries. If it has held the lock alone, marks the local waiter that is first after that. */
void lock_local_hand_over(const struct lock *l);

#endif
