/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/reply_size.h"

#include "common/proto/opcode.h"
#include "server/tree/ephemerals.h"

/* FIXED_BYTES covers the length field and header of a reply, and one Stat. */
enum { FIXED_BYTES = 96, LENGTH_BYTES = 4 };

static int64_t size_of_children(const struct peer *p, const struct znode *n)
{
    int64_t bytes = 0;
    int64_t count = 0;
    for (const struct znode *child = n->first_child; child; child = child->next_sibling) {
        bytes += LENGTH_BYTES + child->name_len;
        count++;
        if (bytes > p->config.replies.small_bytes) {
            return bytes * n->num_children / count;
        }
    }
    return bytes;
}

static int64_t size_of_znode(const struct peer *p, const struct client *c, int32_t type,
                             struct slice path)
{
    const struct znode *n = slice_is_null(path) ? NULL : data_tree_find(p->tree, path);
    if (type == OP_GET_DATA) {
        int64_t bytes = n ? (int64_t)slice_size(znode_data(n)) : 0;
        /* The read runs after the client's pending writes, and any of those may replace the
         * value. */
        return bytes > c->write_bytes_max ? bytes : c->write_bytes_max;
    }
    if (!n) {
        return 0;
    }
    if (type == OP_GET_ACL) {
        return (int64_t)slice_size(data_tree_acl(p->tree, n).raw);
    }
    return size_of_children(p, n);
}

static int64_t size_of_multi(const struct peer *p, const struct client *c, struct wire *w)
{
    struct multi_header h;
    struct watched_read req;
    int64_t bytes = 0;
    while (bytes <= p->config.replies.client_bytes_max && multi_header_decode(w, &h) && !h.done &&
           watched_read_decode(w, &req)) {
        bytes += FIXED_BYTES + size_of_znode(p, c, h.type, req.path);
    }
    return bytes;
}

static int64_t size_of_ephemerals(const struct peer *p, const struct client *c)
{
    const struct ephemeral_owner *owner = ephemerals_find(p->tree, c->session_id);
    int64_t bytes = 0;
    if (!owner) {
        return 0;
    }
    list_for_each (it, &owner->nodes) {
        const struct znode *n = &list_entry(it, struct owned_znode, by_owner)->node;
        for (bytes += LENGTH_BYTES; n->parent; n = n->parent) {
            bytes += 1 + n->name_len;
        }
        if (bytes > p->config.replies.small_bytes) {
            /* The number of the session's ephemerals is not stored, so assume a large reply. */
            return p->config.replies.client_bytes_max;
        }
    }
    return bytes;
}

int64_t reply_size_estimate(const struct peer *p, const struct client *c, int32_t type,
                            struct slice body)
{
    struct wire w;
    wire_init(&w, body.data, slice_size(body));
    switch (type) {
    case OP_GET_DATA:
    case OP_GET_CHILDREN:
    case OP_GET_CHILDREN2:
    case OP_GET_ACL:
        return FIXED_BYTES + size_of_znode(p, c, type, wire_slice(&w));
    case OP_MULTI_READ:
        return FIXED_BYTES + size_of_multi(p, c, &w);
    case OP_GET_EPHEMERALS:
        return FIXED_BYTES + size_of_ephemerals(p, c);
    case OP_WHO_AM_I:
        return FIXED_BYTES + (int64_t)c->ids.len;
    default:
        return FIXED_BYTES;
    }
}
