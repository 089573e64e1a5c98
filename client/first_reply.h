/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_FIRST_REPLY_H
#define CLIENT_FIRST_REPLY_H

/*
 * Detects a server that requires authentication (enforce.auth.enabled). Such a server fails the
 * first request of an unauthenticated connection and then closes the connection. libzookeeper hides
 * the replies to some requests, such as setWatches, so this module inspects the stream of replies
 * up to the first ordinary reply:
 *
 *      connect response | any number of auth replies | first reply | ...
 *
 * The module does no I/O.
 */
#include <stdbool.h>

struct reply_header_fields;

/* Tracks the first replies of one connection. Zero-initialise it for a new connection. */
struct first_reply {
    bool has_session;
    bool is_there;
};

/* Inspects the next reply of a connection. Returns true if this is the first ordinary reply and it
 * shows that the server requires authentication. */
bool first_reply_take(struct first_reply *f, const struct reply_header_fields *head);

#endif
