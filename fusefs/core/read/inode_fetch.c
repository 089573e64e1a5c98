/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/inode_fetch.h"

#include <stdlib.h>

#include "common/xalloc.h"
#include "fusefs/core/tree/inode.h"

struct inode_fetch *inode_fetch_need(struct inode *inode)
{
    if (!inode->fetch) {
        struct inode_fetch *fetch = xmalloc(sizeof(*fetch));
        fetch->inode = inode;
        for (int i = 0; i < FETCH_QUEUE_COUNT; i++) {
            list_init(&fetch->waiters[i]);
        }
        list_init(&fetch->to_arm);
        list_init(&fetch->unwatched);
        list_init(&fetch->denied);
        inode->fetch = fetch;
    }
    return inode->fetch;
}

static bool is_used(const struct inode_fetch *fetch)
{
    for (int i = 0; i < FETCH_QUEUE_COUNT; i++) {
        if (!list_is_empty(&fetch->waiters[i])) {
            return true;
        }
    }
    return !list_is_empty(&fetch->to_arm) || !list_is_empty(&fetch->unwatched) ||
           !list_is_empty(&fetch->denied);
}

void inode_fetch_trim(struct inode *inode)
{
    if (inode->fetch && !is_used(inode->fetch)) {
        inode_fetch_free(inode);
    }
}

void inode_fetch_free(struct inode *inode)
{
    if (inode->fetch) {
        list_remove(&inode->fetch->to_arm);
        list_remove(&inode->fetch->unwatched);
        list_remove(&inode->fetch->denied);
        free(inode->fetch);
        inode->fetch = NULL;
    }
}

bool inode_fetch_wait(struct inode *inode, enum fetch_queue queue, done_fn done, void *arg)
{
    struct list *waiters = &inode_fetch_need(inode)->waiters[queue];
    bool is_first = list_is_empty(waiters);
    wait_queue_add(waiters, done, arg);
    return is_first;
}

void inode_fetch_wake(struct inode *inode, enum fetch_queue queue, int rc)
{
    if (inode->fetch) {
        wait_queue_wake(&inode->fetch->waiters[queue], rc);
        inode_fetch_trim(inode);
    }
}
