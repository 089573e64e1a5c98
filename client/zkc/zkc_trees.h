/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_TREES_H
#define CLIENT_ZKC_ZKC_TREES_H

/*
 * Persistent recursive watches (ZooKeeper 3.6 and later): one watch for a directory instead of one per znode.
 * libzookeeper does not support them, so the requests are inserted between the library's own (transport.h). The library
 * discards their replies; an exists request sent after them signals completion. Private to zkc*.c.
 *
 *      state                            watches in the library   watches on the server
 *      initially and after a reconnect  one per znode            one per znode
 *      after zkc_watch_tree             one per znode            recursive, and one per znode
 *      after zkc_thin_watches           one per znode            recursive only; reads add none
 *
 * The library treats an event of the recursive watch as that of the znode's one-shot watch: it delivers the event and
 * drops the watch. After a reconnect it restores the watches in its table, which reports the changes missed meanwhile.
 *
 * setWatches is inserted in the same way. It sets one-shot watches for many znodes at once, on every server, so that a getACL is
 * the only request that each of them needs:
 *
 *      setWatches of a, b, c --> getACL a --> getACL b --> getACL c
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
struct zkc_result;

struct zkc_trees {
    struct htable table;   /* by zkc's lock: those that this connection has */
    uint64_t connection;   /* by zkc's lock: which one that is */
    int64_t
        series_ms; /* by zkc's lock: monotonic; zkc_trees_watch_series_locked fails until then */
    atomic_uint refusals;  /* requests of this kind that a server has refused */
    atomic_uint rejections;     /* those among them that were not merely throttled */
    _Atomic int64_t heard_zxid; /* highest in a reply header; earlier events have arrived */
    struct list events;    /* the I/O thread's: struct event */
};

void zkc_trees_init(struct zkc_trees *t);
void zkc_trees_fini(struct zkc_trees *t);
/* Records what the library does not report: refused watch requests, and events for children. I/O thread only. */
void zkc_trees_note_reply(struct zkc *z, const struct reply_header_fields *head);
/* Delivers the recorded events. I/O thread only, outside calls into the library. */
void zkc_trees_dispatch_events(struct zkc *z);
/* Whether a recursive watch covers the path, so that a read need not set a watch on the server. */
bool zkc_trees_cover_locked(struct zkc *z, const char *path);
/* After a read of a znode that a recursive watch covers, registers further watches in the library only: a data watch,
 * and a child watch if the znode has no children. I/O thread only. */
void zkc_trees_stand_in(struct zkc *z, const struct zkc_call *read, const struct Stat *stat, watcher_fn watcher);
/* Sets a child watch by setWatches, which unlike getChildren transfers no names. False: the request cannot be sent now. */
bool zkc_trees_watch_children_locked(struct zkc *z, const char *path, watcher_fn watcher);
/* Sends a setWatches for a watching getACL, and for those that follow it directly among the first parked calls, up to followers.
 * It sets follows_watches in each. False: the request cannot be sent now. */
bool zkc_trees_watch_series_locked(struct zkc *z, struct zkc_call *first, size_t followers);
/* Completes the result of a call with follows_watches, and registers its watches in the library. I/O thread only. */
void zkc_trees_check_watches_locked(struct zkc *z, const struct zkc_call *call,
                                    struct zkc_result *result, watcher_fn watcher);
/* Reports that the connection ended after such a setWatches. A server at its limit on watches closes the connection, whereas it
 * only refuses an ordinary read. So none is sent for some minutes. */
void zkc_trees_pause_series_locked(struct zkc *z);
/* Sends the requests of a ZKC_OP_TREE call. Returns a ZooKeeper error code. */
int zkc_trees_hand_over_locked(struct zkc *z, struct zkc_call *call);

#endif
