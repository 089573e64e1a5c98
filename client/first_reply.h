/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_FIRST_REPLY_H
#define CLIENT_FIRST_REPLY_H

/*
 * Detects a server that requires authentication (enforce.auth.enabled). It fails the first request of an unauthenticated
 * connection and closes it. libzookeeper hides the reply to some requests, such as setWatches, so this module inspects
 * the reply stream up to the first ordinary reply:
 *
 *      connect response | any number of auth replies | first reply | ...
 *
 * Pure.
 */
#include <stdbool.h>

struct reply_header_fields;

/* All zero: nothing has come yet. */
struct first_reply {
    bool has_session;
    bool is_there;
};

/* Feeds the next reply of a connection. Returns true, once, if the server requires authentication. */
bool first_reply_take(struct first_reply *f, const struct reply_header_fields *head);

#endif
