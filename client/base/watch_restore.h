/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_BASE_WATCH_RESTORE_H
#define CLIENT_BASE_WATCH_RESTORE_H

/*
 * Restores a session's watches on a new connection, in setWatches requests of a bounded size:
 *
 *      unsent -- watch_restore_note_sent --> in flight -- watch_restore_on_reply --> done
 *         ^                                      |
 *         +------------- throttled --------------+
 *
 * All requests name the same zxid, and the server fires each watch that has missed a later change. The caller sends no
 * other request until watch_restore_is_done. A reply to one could show a change whose predecessors have not been
 * reported, and it would advance the zxid that the next connection starts from. Pure.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/list.h"

struct SetWatches;

/* The xid of every setWatches request. */
enum { WATCH_RESTORE_XID = -8 };

struct watch_restore_limits {
    size_t packet_bytes; /* of a request; one that has a single path may be larger */
    size_t window;       /* requests in flight */
};

struct watch_restore {
    struct watch_restore_limits limits;
    struct list unsent;
    struct list in_flight; /* in the order of their replies */
    size_t in_flight_count;
    size_t window; /* halved by a throttled request, and increased by an accepted one */
};

void watch_restore_init(struct watch_restore *r, const struct watch_restore_limits *limits);
/* Frees the remaining requests. Call it when the connection ends. */
void watch_restore_reset(struct watch_restore *r);

/* Copies the watches into requests. The first counts as sent: watches is cut down to its paths, and the caller sends
 * that. No restore may be in progress. */
void watch_restore_begin(struct watch_restore *r, struct SetWatches *watches);
/* The next request, with its length prefix. NULL: there is none, or the window is full. */
const struct buf *watch_restore_peek(const struct watch_restore *r);
void watch_restore_note_sent(struct watch_restore *r);
/* Takes the error code of the next reply. False: the server has rejected the request, and the restore cannot finish on
 * this connection. */
bool watch_restore_on_reply(struct watch_restore *r, int32_t err);

static inline bool watch_restore_is_done(const struct watch_restore *r)
{
    return list_is_empty(&r->unsent) && list_is_empty(&r->in_flight);
}

#endif
