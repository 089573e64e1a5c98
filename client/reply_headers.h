/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_REPLY_HEADERS_H
#define CLIENT_REPLY_HEADERS_H

/*
 * Incremental parser that extracts each ReplyHeader from a connection's byte stream:
 *
 *      length | xid | zxid | error | body, skipped unless it is a watch event | length | xid ...
 *
 * The first frame is the ConnectResponse, which has other fields at these offsets. Pure.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"

enum { REPLY_HEADER_BYTES = 20 };

/* All zero: nothing has come yet. */
struct reply_headers {
    uint8_t head[REPLY_HEADER_BYTES]; /* of the current reply */
    size_t head_len;
    size_t left;      /* bytes of it, or of the one before, that are to come */
    bool is_event;    /* and these are kept */
    struct buf event; /* as far as it has come */
    bool is_broken;   /* a frame was malformed */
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

/* Resets the parser for a new connection. */
void reply_headers_reset(struct reply_headers *h);
/* Consumes input up to the end of the next header or event, and advances *data and *len. False: more input is needed. */
bool reply_headers_take(struct reply_headers *h, const uint8_t **data, size_t *len,
                        struct reply_header_fields *out);

#endif
