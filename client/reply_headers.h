/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_REPLY_HEADERS_H
#define CLIENT_REPLY_HEADERS_H

/*
 * What stands at the head of each answer, found in what a connection brings:
 *
 *      length | xid | zxid | error | the rest, which is passed over, or kept of an event | length | xid ...
 *
 * The first one of a connection tells of the session, and has other things there. Pure.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"

enum { REPLY_HEADER_BYTES = 20 };

/* All zero: nothing has come yet. */
struct reply_headers {
    uint8_t head[REPLY_HEADER_BYTES]; /* of the answer at hand */
    size_t head_len;
    size_t left;      /* bytes of it, or of the one before, that are to come */
    bool is_event;    /* and these are kept */
    struct buf event; /* as far as it has come */
    bool is_broken;   /* there was an answer that no server sends */
};

struct reply_header_fields {
    int32_t xid;
    int64_t zxid;
    int32_t err;
    /* Of an event; until the next call: */
    int32_t event_type;
    const char *path; /* not terminated; NULL: it is no event */
    size_t path_len;
};

/* The next connection begins. */
void reply_headers_reset(struct reply_headers *h);
/* Takes bytes up to the next head, or the end of an event, and moves *data and *len behind them. False: none of these is whole
 * yet. */
bool reply_headers_take(struct reply_headers *h, const uint8_t **data, size_t *len,
                        struct reply_header_fields *out);

#endif
