/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reply_headers.h"

#include <string.h>

#include "common/proto/opcode.h"
#include "common/proto/records.h"

void reply_headers_reset(struct reply_headers *h)
{
    buf_fini(&h->event);
    *h = (struct reply_headers){ .event = BUF_EMPTY };
}

/* Decodes the buffered length prefix and reply header. Returns false if they are malformed. */
static bool read_head(const struct reply_headers *h, int32_t *len, struct reply_header_fields *out)
{
    struct wire w;
    struct reply_header header;
    wire_init(&w, h->head, sizeof(h->head));
    *len = wire_int(&w);
    bool ok = reply_header_decode(&w, &header);
    *out =
        (struct reply_header_fields){ .xid = header.xid, .zxid = header.zxid, .err = header.err };
    return ok && *len >= (int32_t)(sizeof(h->head) - sizeof(*len));
}

static void read_event(const struct reply_headers *h, struct reply_header_fields *out)
{
    struct wire w;
    struct watcher_event event;
    wire_init(&w, h->event.data, h->event.len);
    if (watcher_event_decode(&w, &event)) {
        out->event_type = event.type;
        out->path = (const char *)event.path.data;
        out->path_len = slice_size(event.path);
    }
}

/* Consumes count bytes, which all belong to one header or one body. Returns true if they complete a
 * reply header or a watch event, which is then in *out. */
static bool take(struct reply_headers *h, const uint8_t *data, size_t count,
                 struct reply_header_fields *out)
{
    int32_t len;
    if (h->left > 0) {
        h->left -= count;
        if (h->is_event) {
            buf_append(&h->event, data, count);
        }
        bool is_whole = h->is_event && h->left == 0;
        if (is_whole) {
            read_head(h, &len, out);
            read_event(h, out);
            h->is_event = false;
        }
        return is_whole;
    }
    memcpy(h->head + h->head_len, data, count);
    h->head_len += count;
    if (h->head_len < sizeof(h->head)) {
        return false;
    }
    h->is_broken = !read_head(h, &len, out);
    h->left = h->is_broken ? 0 : (size_t)len - (sizeof(h->head) - sizeof(len));
    h->is_event = out->xid == XID_NOTIFICATION && h->left > 0;
    h->head_len = 0;
    buf_reset(&h->event);
    return !h->is_event && !h->is_broken;
}

bool reply_headers_take(struct reply_headers *h, const uint8_t **data, size_t *len,
                        struct reply_header_fields *out)
{
    bool is_there = false;
    while (*len > 0 && !is_there && !h->is_broken) {
        size_t wanted = h->left > 0 ? h->left : sizeof(h->head) - h->head_len;
        size_t count = wanted < *len ? wanted : *len;
        is_there = take(h, *data, count, out);
        *data += count;
        *len -= count;
    }
    return is_there;
}
