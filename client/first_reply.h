/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_FIRST_REPLY_H
#define CLIENT_FIRST_REPLY_H

/*
 * Where nobody is served without an identity, the first request of a connection is answered with that, and the connection
 * ends. That request may be one whose answer libzookeeper keeps to itself, as that for the watches is. So the answers are
 * looked at on their way, until the first one is there:
 *
 *      connect response | answers to identities, any number | the first answer | ...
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

/* Takes the next answer of a connection. True, and only once: it serves nobody without an identity. */
bool first_reply_take(struct first_reply *f, const struct reply_header_fields *head);

#endif
