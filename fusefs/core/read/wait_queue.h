/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_WAIT_QUEUE_H
#define FUSEFS_CORE_READ_WAIT_QUEUE_H

/* A queue of callbacks that wait for the same result. */
struct list;

/* Takes an outcome: ZOK, or the rc of what failed. */
typedef void (*done_fn)(void *arg, int rc);

/* Adds a waiter to the list. done may be NULL. */
void wait_queue_add(struct list *waiters, done_fn done, void *arg);

/* Calls all present waiters with the result. They may join the queue again, or free it. */
void wait_queue_wake(struct list *waiters, int rc);

#endif
