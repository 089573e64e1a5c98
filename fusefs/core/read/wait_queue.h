/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_WAIT_QUEUE_H
#define FUSEFS_CORE_READ_WAIT_QUEUE_H

/* A queue of callbacks that wait for the same result. */
struct list;

/* A callback that receives ZOK, or the ZooKeeper result code of the failed request. */
typedef void (*done_fn)(void *arg, int rc);

/* Adds a waiter to the list. done may be NULL. */
void wait_queue_add(struct list *waiters, done_fn done, void *arg);

/* Empties the queue, and calls each waiter with rc. A callback may add a waiter to the queue again,
 * or free the queue. */
void wait_queue_wake(struct list *waiters, int rc);

#endif
