/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_FETCH_READ_H
#define FUSEFS_CORE_READ_FETCH_READ_H

/*
 * One read of one znode, from its ZooKeeper request to what the cache learns of its answer; private to this folder. A read
 * either belongs to a batch, which somebody waits for, or is made in the background because a watch fired. An answer may show
 * that more has to be read, which the same batch then waits for.
 *
 *      fetch.c, refetch.c --> fetch_planned --> ask --> answer --> cache_learn_...
 *                                 ^                                  |
 *                                 +--------- refresh_plan_after_answer -------+
 */
#include <stdbool.h>
#include <stdint.h>

#include <zookeeper/zookeeper.h>

#include "common/list.h"
#include "fusefs/core/read/wait_queue.h"

struct core;
struct inode;
struct refresh_plan;

/* Several reads that end in one call of done. */
struct fetch_batch {
    int pending; /* reads, and others who have joined */
    int rc;      /* ZOK, or why the read that decides failed */
    done_fn done;
    void *arg;
    bool is_arming; /* it arms a directory, and fails if any read gets no answer */
};

struct fetch_read {
    struct list link; /* in core->refetch->relists, while it is delayed */
    struct core *core;
    struct inode *inode;       /* referenced, so that the node is not forgotten meanwhile */
    char *path;                /* owned; what was asked for, whatever has become of the inode */
    uint64_t successor;        /* node id of another inode that had the path at the reply, or 0 */
    struct fetch_batch *batch; /* NULL: in the background, repeated until there is an answer */
    bool decides;              /* its rc is the batch's */
    bool arms;                 /* the children are read too */
    bool is_alone;             /* nothing else is to be read because of the answer */
    bool wants_new_value;      /* see refresh_plan.value_if_changed */
    bool is_unreadable;        /* the data was refused: the stat is all there is */
    bool is_one_of_many;       /* that are sent together */
    bool is_of_names;          /* tells what names have come or gone, see renames.h */
    bool is_by_delta; /* of names: reads the directory's Stat in their place, see listing_delta.h */
    uint8_t acl_tries;     /* how often it was repeated because its ACL was missing */
    uint16_t child_events; /* is_by_delta: inode->dir.child_watch.events when it was sent */
};

/* Whether an answer with this rc says what there is in the tree. */
static inline bool fetch_is_answer(int rc)
{
    return rc == ZOK || rc == ZNONODE || rc == ZNOAUTH;
}

/* Returns a new batch, which the caller leaves once he has made its reads. */
struct fetch_batch *fetch_batch_new(done_fn done, void *arg);
/* Keeps the batch open until fetch_batch_leave has been called once more. */
void fetch_batch_join(struct fetch_batch *b);
/* Leaves the batch. For the last one to leave, it calls done and frees the batch. NULL is fine. */
void fetch_batch_leave(struct fetch_batch *b);

/* Returns a read of the inode, as part of the batch or in the background. One of the next four has to follow. */
struct fetch_read *fetch_read_new(struct core *core, struct inode *inode,
                                  struct fetch_batch *batch);

/* Asks for the data. This and the next three leave a watch, unless the read is of the ACL, and the answer frees the
 * read. */
void fetch_request_value(struct fetch_read *r);
void fetch_request_stat(struct fetch_read *r);
void fetch_request_children(struct fetch_read *r);
void fetch_request_perms(struct fetch_read *r);

/* Asks for the reads that are due, as part of the batch or in the background. Returns that of the value, or NULL. */
struct fetch_read *fetch_planned(struct core *core, struct inode *inode,
                                 const struct refresh_plan *plan, struct fetch_batch *batch);

/* Sends the delayed listings of directories in which the kernel may cache a new name as absent. */
void fetch_relist_now(struct core *core);

/* Asks for what ls -l needs of a node: its Stat if wants_stat, and its ACL unless that is known. */
void fetch_look(struct core *core, struct inode *inode, bool wants_stat, struct fetch_batch *batch);

/* ---- fetch.c ----------------------------------------------------------------------------------------------------------- */

/* Goes on arming a directory whose names are known: with a watch of its tree if it is a large one, then with its children. */
void fetch_below(struct core *core, struct inode *dir, struct fetch_batch *arming);
/* Looks at each child of the directory, unless there are too many. */
void fetch_children(struct core *core, struct inode *dir, struct fetch_batch *arming);
/* Whether the directory, whose names are known, has too many children to watch each. When it gets so many, those that nobody
 * looks at are let go. */
bool fetch_is_partial(struct core *core, struct inode *dir);

#endif
