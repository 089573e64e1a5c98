/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_WATCHES_H
#define CLIENT_ZKC_ZKC_WATCHES_H

/*
 * Restores the watches after a reconnect. libzookeeper would send them all in one request, which a server rejects above its
 * jute.maxbuffer; watch_restore.h splits that request. Calls stay parked until the server has accepted every part.
 *
 * If several connections in a row end before that, a server probably limits the number of watches. The next connection
 * then drops the watches and reports ZKC_NEW_SESSION; the session stays the same.
 *
 * For the thread that may use the handle (zkc_io.h). Private to zkc*.c.
 */
#include <stdatomic.h>
#include <stdbool.h>

#include "client/base/watch_restore.h"

struct reply_header_fields;
struct zkc;

struct zkc_watches {
    struct watch_restore restore;
    unsigned failures;          /* connections in a row that ended during the restore */
    atomic_bool are_unreliable; /* any thread: the next connection drops them too */
};

void zkc_watches_init(struct zkc *z);
/* The on_set_watches callback of transport.h; arg is the struct zkc. */
void zkc_watches_on_request(void *arg, struct SetWatches *watches);
/* Sends the requests that fit in the window and the socket. False: retry after POLLOUT. */
bool zkc_watches_send(struct zkc *z);
/* Takes each reply and event that arrives during the restore. */
void zkc_watches_on_reply(struct zkc *z, const struct reply_header_fields *head);
void zkc_watches_on_closed(struct zkc *z);
bool zkc_watches_are_restored(const struct zkc *z);

#endif
