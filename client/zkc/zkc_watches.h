/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_WATCHES_H
#define CLIENT_ZKC_ZKC_WATCHES_H

/*
 * Restores the session's watches after a reconnect. libzookeeper would send them all in one
 * request, which a server rejects if it exceeds jute.maxbuffer, so watch_restore.h splits that
 * request. Other calls stay queued until the server has accepted every part.
 *
 * If several connections in a row end before the restore is complete, a server probably limits the
 * number of watches. The next connection then drops the watches and reports ZKC_NEW_SESSION,
 * although the session stays the same.
 *
 * Only the thread that may currently use the handle (zkc_io.h) calls these functions. They are
 * private to client/zkc.
 */
#include <stdatomic.h>
#include <stdbool.h>

#include "client/base/watch_restore.h"

struct reply_header_fields;
struct zkc;

struct zkc_watches {
    struct watch_restore restore;
    unsigned failures; /* the number of consecutive connections that ended during the restore */
    /* Any thread may set this flag to make the next connection drop the watches instead of
     * restoring them. */
    atomic_bool are_unreliable;
};

void zkc_watches_init(struct zkc *z);
/* Starts to restore the watches on a new connection. This is the on_set_watches callback of
 * transport.h, and arg is the struct zkc. */
void zkc_watches_on_request(void *arg, struct SetWatches *watches);
/* Sends as many setWatches requests as the in-flight limit and the socket allow. Returns false if
 * the caller must retry after POLLOUT. */
bool zkc_watches_send(struct zkc *z);
/* Handles a reply or event that arrives while the watches are being restored. It ignores everything
 * but the replies to setWatches. */
void zkc_watches_on_reply(struct zkc *z, const struct reply_header_fields *head);
void zkc_watches_on_closed(struct zkc *z);
bool zkc_watches_are_restored(const struct zkc *z);

#endif
