/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_REPLY_HEADERS_H
#define CLIENT_REPLY_HEADERS_H

/*
 * An incremental parser that extracts each ReplyHeader from the bytes that a server sends:
 *
 *      length | xid | zxid | error | body, skipped unless it is a watch event | length | xid ...
 *
 * The first frame of a connection is the ConnectResponse, which has different fields at these
 * offsets. The module does no I/O.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"

enum { REPLY_HEADER_BYTES = 20 };

/* The parser's state. A zero-initialised struct is ready for a new connection. */
struct reply_headers {
    uint8_t head[REPLY_HEADER_BYTES]; /* the length prefix and header of the current reply */
    size_t head_len;
    size_t left;      /* how many bytes of the current reply's body have not arrived yet */
    bool is_event;    /* the current reply is a watch event, so its body is kept */
    struct buf event; /* the part of the watch event's body that has arrived */
    bool is_broken;   /* a frame was malformed */
};

struct reply_header_fields {
    int32_t xid;
    int64_t zxid;
    int32_t err;
    /* The remaining fields describe a watch event. They are valid until the next call of the
     * parser. */
    int32_t event_type;
    const char *path; /* not NUL-terminated; NULL if the reply is not a watch event */
    size_t path_len;
};

/* Resets the parser for a new connection. */
void reply_headers_reset(struct reply_headers *h);
/* Consumes input up to the end of the next reply header or watch event, and advances *data and
 * *len. Returns true if it has filled *out, or false if it needs more input or the stream is
 * malformed. */
bool reply_headers_take(struct reply_headers *h, const uint8_t **data, size_t *len,
                        struct reply_header_fields *out);

#endif
