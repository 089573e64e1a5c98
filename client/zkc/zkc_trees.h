/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_TREES_H
#define CLIENT_ZKC_ZKC_TREES_H

/*
 * One watch for a directory, in place of one for each znode in it: a persistent recursive one, which
 * servers have since 3.6, and libzookeeper does not know. So its requests are put between those of the library
 * (transport.h), which throws their answers away; an exists behind them tells that they have been carried out. Private to
 * zkc*.c.
 *
 *      what the library believes    what the server has
 *      one of each                  the same                     at first, and after each connection
 *      the same                     one of the tree, and of each zkc_watch_tree
 *      the same                     one of the tree              zkc_thin_watches; reads leave no more
 *
 * An event of the tree's watch looks to the library like one of a child's, which it tells of and forgets.
 * After a lost connection it sets those again that it knows, and learns of what has changed meanwhile.
 */
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <zookeeper/zookeeper.h>

#include "common/htable.h"
#include "common/list.h"

struct reply_header_fields;
struct zkc;
struct zkc_call;

struct zkc_trees {
    struct htable table;   /* by zkc's lock: those that this connection has */
    uint64_t connection;   /* by zkc's lock: which one that is */
    bool is_unsupported;   /* by zkc's lock: by the servers of this session. Old ones end the connection, too */
    atomic_uint refusals;  /* requests of this kind that a server has refused */
    _Atomic int64_t heard_zxid; /* highest at the head of an answer; events come in front of that */
    struct list events;    /* the I/O thread's: struct event */
};

void zkc_trees_init(struct zkc_trees *t);
void zkc_trees_fini(struct zkc_trees *t);
/* Takes in what the library never tells: that a server has no such watches, and what happens to children. On the I/O
 * thread, as the next one. */
void zkc_trees_note_answer(struct zkc *z, const struct reply_header_fields *head);
/* Tells of the latter, when the library is not at work. */
void zkc_trees_tell(struct zkc *z);
/* Whether a read of the path need not leave a watch at the server: that of a tree tells of it. */
bool zkc_trees_cover_locked(struct zkc *z, const char *path);
/* A read has shown the znode, which the watch of a tree tells of. Makes the library believe that there are more watches than
 * the read has asked it for: one of the data, and one of the names if there are none so far. On the I/O thread. */
void zkc_trees_stand_in(struct zkc *z, const struct zkc_call *read, const struct Stat *stat, watcher_fn watcher);
/* Sets a child watch by setWatches, which unlike getChildren transfers no names. False: the request cannot be sent now. */
bool zkc_trees_watch_children_locked(struct zkc *z, const char *path, watcher_fn watcher);
/* Sends the requests that a ZKC_OP_TREE carries, and the exists behind them. As libzookeeper's calls return. */
int zkc_trees_hand_over_locked(struct zkc *z, struct zkc_call *call);

#endif
