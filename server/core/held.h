/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_HELD_H
#define SERVER_CORE_HELD_H

/*
 * A copy of a request that waits: on a learner for its answer, so that it can be sent again to the
 * leader that takes over; anywhere, during a hand-over or a recess, for its turn (ZAB-19, ZAB-25). Pure.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"
#include "common/proto/records.h"
#include "server/core/request.h"

struct held_request {
    struct list line;
    struct request req; /* its slices point behind this struct */
    int64_t number;     /* a learner's: in the order in which the leader was asked */
    int64_t after_zxid; /* a learner's: the end of its log when it asked */
    bool is_answered;   /* a learner's sync: SYNC came */
    int64_t zxid; /* then; what had been committed by that time, and must be delivered first */
};

/* Returns a copy of the request that stands in no line yet. */
struct held_request *held_request_new(const struct request *req);
/* Takes the request out of its line, and frees it. */
void held_request_free(struct held_request *h);
/* Whether the txn may have been made of this write. */
bool held_is_answered_by(const struct held_request *h, const struct txn_header *txn);
/* Returns the first request of the line, or NULL. */
static inline struct held_request *held_line_first(const struct list *line)
{
    return list_is_empty(line) ? NULL : list_entry(line->next, struct held_request, line);
}
/* Moves all requests of earlier to the front of line, in their order. */
void held_line_prepend(struct list *line, struct list *earlier);
/* Frees all requests in the line. */
void held_line_clear(struct list *line);

#endif
