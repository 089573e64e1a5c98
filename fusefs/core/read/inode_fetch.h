/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_INODE_FETCH_H
#define FUSEFS_CORE_READ_INODE_FETCH_H

/* The reads that an inode waits for; private to read/. An inode has this part only while one of the lists is in use. */
#include <stdbool.h>

#include "common/list.h"
#include "fusefs/core/read/wait_queue.h"

struct inode;

enum fetch_queue { FETCH_PERMS, FETCH_ARM, FETCH_SUMMARY, FETCH_QUEUE_COUNT };

struct inode_fetch {
    struct inode *inode;
    struct list waiters[FETCH_QUEUE_COUNT]; /* wait queues of fetch.h */
    struct list to_arm;                     /* in refetch.to_arm or arming, with a reference */
    struct list unwatched;                  /* in refetch.now or later, until it is watched again */
};

/* Returns the inode's part. The caller puts one of its lists to use. */
struct inode_fetch *inode_fetch_need(struct inode *inode);
/* Frees the part if none of its lists is in use. */
void inode_fetch_trim(struct inode *inode);
/* Frees the part, if there is one. */
void inode_fetch_free(struct inode *inode);

/* Adds a waiter, and returns whether it is the first. done may be NULL. */
bool inode_fetch_wait(struct inode *inode, enum fetch_queue queue, done_fn done, void *arg);
/* Calls the queue's waiters. The caller holds a reference. */
void inode_fetch_wake(struct inode *inode, enum fetch_queue queue, int rc);

#endif
