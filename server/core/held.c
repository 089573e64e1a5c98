/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/held.h"

#include <stdlib.h>
#include <string.h>

#include "common/proto/opcode.h"
#include "common/xalloc.h"

static struct slice copy_slice(uint8_t *to, struct slice s)
{
    if (slice_size(s) > 0) {
        memcpy(to, s.data, slice_size(s));
        s.data = to;
    }
    return s;
}

struct held_request *held_request_new(const struct request *req)
{
    size_t body_bytes = slice_size(req->body);
    struct held_request *h = xmalloc(sizeof(*h) + body_bytes + slice_size(req->ids.raw));
    uint8_t *bytes = (uint8_t *)(h + 1);
    *h = (struct held_request){ .req = *req };
    h->req.body = copy_slice(bytes, req->body);
    h->req.ids.raw = copy_slice(bytes + body_bytes, req->ids.raw);
    list_init(&h->line);
    return h;
}

void held_request_free(struct held_request *h)
{
    list_remove(&h->line);
    free(h);
}

/* The end of a session that the leader calls expired has cxid 0, as its beginning has. */
bool held_is_answered_by(const struct held_request *h, const struct txn_header *txn)
{
    /* A local session has no moves, so the log may hold a txn of its earlier connection. */
    return txn->zxid > h->after_zxid && txn->session_id == h->req.session_id &&
           txn->cxid == h->req.cxid && (txn->type == h->req.type || txn->type == OP_ERROR);
}

void held_line_prepend(struct list *line, struct list *earlier)
{
    while (!list_is_empty(earlier)) {
        struct list *last = earlier->prev;
        list_remove(last);
        list_push_front(line, last);
    }
}

void held_line_clear(struct list *line)
{
    while (!list_is_empty(line)) {
        held_request_free(list_entry(line->next, struct held_request, line));
    }
}
