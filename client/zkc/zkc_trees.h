/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_TREES_H
#define CLIENT_ZKC_ZKC_TREES_H

/*
 * Implements persistent recursive watches (ZooKeeper 3.6 and later), so that a directory needs one
 * watch instead of one per znode. libzookeeper does not support them, so this module inserts the
 * requests between the library's own requests (transport.h). The library discards their replies, so
 * an exists request that is sent after them signals their completion. The module is private to
 * client/zkc.
 *
 *     state                            watches in the library   watches on the server
 *     initially and after a reconnect  one per znode            one per znode
 *     after zkc_watch_tree             one per znode            recursive, and one per znode
 *     after zkc_thin_watches           one per znode            recursive only; reads add none
 *
 * The library treats an event of the recursive watch as an event of the znode's one-shot watch: it
 * delivers the event and drops the watch. After a reconnect it restores the watches in its table,
 * and the server then reports the changes that were missed.
 *
 * The module inserts setWatches requests in the same way. On any version of the server, one such
 * request sets one-shot watches on many znodes, so that each znode then needs only a getACL
 * request:
 *
 *     setWatches of a, b, c --> getACL a --> getACL b --> getACL c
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
    /* The recursive watches of the current connection; protected by zkc's lock. */
    struct htable table;
    /* The number of the connection that the table belongs to; protected by zkc's lock. */
    uint64_t connection;
    /* Until this monotonic time, zkc_trees_watch_series_locked sends no setWatches requests. The
     * field is protected by zkc's lock. */
    int64_t series_ms;
    atomic_uint refusals; /* Counts the watch requests of this module that a server has refused. */
    atomic_uint rejections; /* counts the refusals that were not caused by throttling */
    /* The highest zxid seen in a reply header. The watch events for all earlier changes have
     * arrived. */
    _Atomic int64_t heard_zxid;
    struct list events; /* undelivered events (struct event); only the I/O thread uses the list */
};

void zkc_trees_init(struct zkc_trees *t);
void zkc_trees_fini(struct zkc_trees *t);
/* Records what libzookeeper does not report: refused watch requests, and the events that a
 * recursive watch raises for children. Only the I/O thread may call it. */
void zkc_trees_note_reply(struct zkc *z, const struct reply_header_fields *head);
/* Delivers the recorded events to on_entry and on_child. Only the I/O thread may call it, and not
 * from inside a libzookeeper call. */
void zkc_trees_dispatch_events(struct zkc *z);
/* Returns true if a recursive watch covers the path, so that a read does not need to set a watch on
 * the server. */
bool zkc_trees_cover_locked(struct zkc *z, const char *path);
/* Adds watches to libzookeeper's table without sending a request. Call it after reading a znode
 * that a recursive watch covers. It adds a data watch if the read was a getACL, and a child watch
 * if the znode has no children. Only the I/O thread may call it. */
void zkc_trees_stand_in(struct zkc *z, const struct zkc_call *read, const struct Stat *stat,
                        watcher_fn watcher);
/* Sets a child watch with a setWatches request, which unlike getChildren does not transfer the
 * children's names. Returns false if the request cannot be sent now. */
bool zkc_trees_watch_children_locked(struct zkc *z, const char *path, watcher_fn watcher);
/* Sets the watches for several getACL calls with one setWatches request. The request covers the
 * call `first`, and up to `followers` more getACL calls from the head of the queue of unsent calls.
 * Sets follows_watches in each of these calls. Returns false if the request cannot be sent now. */
bool zkc_trees_watch_series_locked(struct zkc *z, struct zkc_call *first, size_t followers);
/* Completes the result of a getACL call whose watches were set by a preceding setWatches, and
 * registers those watches in libzookeeper. Only the I/O thread may call it. */
void zkc_trees_check_watches_locked(struct zkc *z, const struct zkc_call *call,
                                    struct zkc_result *result, watcher_fn watcher);
/* Disables zkc_trees_watch_series_locked for some minutes. Call it when the connection has ended
 * after that function sent a setWatches request. The server may have reached its limit on watches.
 * Such a server closes the connection after a setWatches, whereas it only refuses an ordinary
 * read. */
void zkc_trees_pause_series_locked(struct zkc *z);
/* Sends the requests of a ZKC_OP_TREE call. Returns a ZooKeeper error code. */
int zkc_trees_hand_over_locked(struct zkc *z, struct zkc_call *call);

#endif
