/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_BASE_WATCH_RESTORE_H
#define CLIENT_BASE_WATCH_RESTORE_H

/*
 * Restores a session's watches on a new connection, by splitting them into setWatches requests of
 * bounded size. Each request passes through these states:
 *
 *      unsent -- watch_restore_note_sent --> in flight -- watch_restore_on_reply --> done
 *         ^                                      |
 *         +------------- throttled --------------+
 *
 * All requests carry the same zxid, and the server fires each watch whose znode has changed since
 * that zxid. The caller must send no other request until watch_restore_is_done returns true. The
 * reply to another request could show a change before earlier changes have been reported, and it
 * would advance the zxid that the next connection starts from. The module does no I/O.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/list.h"

struct SetWatches;

/* The xid that every setWatches request carries. */
enum { WATCH_RESTORE_XID = -8 };

struct watch_restore_limits {
    /* The maximum size of a setWatches request. Only a request with a single path may be larger. */
    size_t packet_bytes;
    size_t window; /* the maximum number of requests in flight */
};

struct watch_restore {
    struct watch_restore_limits limits;
    struct list unsent;
    struct list in_flight; /* sent requests, in the order in which their replies will arrive */
    size_t in_flight_count;
    /* The current limit on requests in flight. It is halved when the server throttles a request,
     * and grows by one when the server accepts a request. */
    size_t window;
};

void watch_restore_init(struct watch_restore *r, const struct watch_restore_limits *limits);
/* Frees the remaining requests. Call it when the connection ends. */
void watch_restore_reset(struct watch_restore *r);

/* Starts to restore the watches, by splitting them into setWatches requests. The caller sends the
 * first request itself. This function therefore trims *watches to the paths of the first request,
 * and counts that request as sent. No other restore may be in progress. */
void watch_restore_begin(struct watch_restore *r, struct SetWatches *watches);
/* Returns the next request to send, including its length prefix. Returns NULL if no request is
 * left, or if too many are in flight. */
const struct buf *watch_restore_peek(const struct watch_restore *r);
void watch_restore_note_sent(struct watch_restore *r);
/* Handles the error code of the next setWatches reply. Returns false if the server rejected the
 * request, in which case the restore cannot finish on this connection. */
bool watch_restore_on_reply(struct watch_restore *r, int32_t err);

static inline bool watch_restore_is_done(const struct watch_restore *r)
{
    return list_is_empty(&r->unsent) && list_is_empty(&r->in_flight);
}

#endif
