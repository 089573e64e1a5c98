/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ANSWER_HEADS_H
#define CLIENT_ANSWER_HEADS_H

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

enum { ANSWER_HEAD_BYTES = 20 };

/* All zero: nothing has come yet. */
struct answer_heads {
    uint8_t head[ANSWER_HEAD_BYTES]; /* of the answer at hand */
    size_t head_len;
    size_t left;      /* bytes of it, or of the one before, that are to come */
    bool is_event;    /* and these are kept */
    struct buf event; /* as far as it has come */
    bool is_broken;   /* there was an answer that no server sends */
};

struct answer_head {
    int32_t xid;
    int64_t zxid;
    int32_t err;
    /* Of an event; until the next call: */
    int32_t event_type;
    const char *path; /* not terminated; NULL: it is no event */
    size_t path_len;
};

/* The next connection begins. */
void answer_heads_reset(struct answer_heads *h);
/* Takes bytes up to the next head, or the end of an event, and moves *data and *len behind them. False: none of these is whole
 * yet. */
bool answer_heads_take(struct answer_heads *h, const uint8_t **data, size_t *len, struct answer_head *out);

#endif
