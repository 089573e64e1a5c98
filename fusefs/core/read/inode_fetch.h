/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_INODE_FETCH_H
#define FUSEFS_CORE_READ_INODE_FETCH_H

/* Holds the state of an inode's pending reads: the callers that wait for them, and the inode's
 * place in lists of reads that are still to be sent. The state is allocated only while one of its
 * lists is in use. This header is private to read/. */
#include <stdbool.h>

#include "common/list.h"
#include "fusefs/core/read/wait_queue.h"

struct inode;

enum fetch_queue { FETCH_PERMS, FETCH_ARM, FETCH_SUMMARY, FETCH_QUEUE_COUNT };

struct inode_fetch {
    struct inode *inode;
    /* Callbacks that wait for fetch_perms, fetch_arm or fetch_summary to finish. */
    struct list waiters[FETCH_QUEUE_COUNT];
    /* Links a directory into refetch.to_arm or refetch.arming while it waits for a retry of
     * fetch_arm. Those lists hold a reference to the inode. */
    struct list to_arm;
    /* Links the inode into refetch.now or refetch.later, until its watch is set again. */
    struct list unwatched;
    /* Links the inode into recheck.denied, until the mount may read its znode again. */
    struct list denied;
};

/* Returns inode->fetch, and allocates it if necessary. The caller must then add to one of the
 * structure's lists, because the structure should exist only while a list is in use. */
struct inode_fetch *inode_fetch_need(struct inode *inode);
/* Frees inode->fetch if none of its lists is in use. */
void inode_fetch_trim(struct inode *inode);
/* Frees inode->fetch, which may be NULL. */
void inode_fetch_free(struct inode *inode);

/* Adds a waiter to one of the inode's queues, and returns true if the queue was empty. done may be
 * NULL. */
bool inode_fetch_wait(struct inode *inode, enum fetch_queue queue, done_fn done, void *arg);
/* Calls all waiters in the queue with rc. The caller must hold a reference to the inode. */
void inode_fetch_wake(struct inode *inode, enum fetch_queue queue, int rc);

#endif
