/* SPDX-License-Identifier: Apache-2.0 */
#include "server/tree/znode.h"

#include <endian.h>
#include <libdeflate.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"

#define TTL_MARK 0xff00000000000000u

enum znode_kind znode_kind(int64_t ephemeral_owner)
{
    if (ephemeral_owner == 0) {
        return ZNODE_PERSISTENT;
    }
    if (ephemeral_owner == EPHEMERAL_OWNER_CONTAINER) {
        return ZNODE_CONTAINER;
    }
    if (((uint64_t)ephemeral_owner & ~(uint64_t)TTL_MS_MAX) == TTL_MARK) {
        return ZNODE_TTL;
    }
    return ZNODE_EPHEMERAL;
}

int64_t ephemeral_owner_of_ttl(int64_t ttl_ms)
{
    return (int64_t)(TTL_MARK | ((uint64_t)ttl_ms & TTL_MS_MAX));
}

int64_t ephemeral_owner_ttl(int64_t ephemeral_owner)
{
    return (int64_t)((uint64_t)ephemeral_owner & TTL_MS_MAX);
}

struct znode_stat znode_stat_derive(const struct persisted_stat *p, int32_t data_len,
                                    int32_t num_children)
{
    bool ephemeral = znode_kind(p->ephemeral_owner) == ZNODE_EPHEMERAL;
    /* Java int arithmetic wraps; so does this. */
    uint32_t cversion = 2 * (uint32_t)p->cversion - (uint32_t)num_children;
    return (struct znode_stat){
        .czxid = p->czxid,
        .mzxid = p->mzxid,
        .ctime_ms = p->ctime_ms,
        .mtime_ms = p->mtime_ms,
        .version = p->version,
        .cversion = (int32_t)cversion,
        .aversion = p->aversion,
        .ephemeral_owner = ephemeral ? p->ephemeral_owner : 0,
        .data_length = data_len > 0 ? data_len : 0,
        .num_children = num_children,
        .pzxid = p->pzxid,
    };
}

/* ---- name and data ------------------------------------------------------------------------------- */

/* What stands behind the name: the data, or the address of data that is longer. */
static uint8_t *room_of(const struct znode *n)
{
    return (uint8_t *)n->name + n->name_len;
}

static uint8_t *long_data_of(const struct znode *n)
{
    uint8_t *data = NULL;
    if (n->data_len > n->room) {
        memcpy(&data, room_of(n), sizeof(data));
    }
    return data;
}

struct znode *znode_new(struct slice name, struct slice data, const struct persisted_stat *stat)
{
    size_t room = slice_size(data) <= UINT8_MAX ? slice_size(data) : 0;
    if (room < sizeof(uint8_t *)) {
        room = sizeof(uint8_t *);
    }
    size_t size = offsetof(struct znode, name) + slice_size(name) + room;
    struct znode *n;
    if (stat->ephemeral_owner != 0) {
        struct owned_znode *owned = xcalloc(1, offsetof(struct owned_znode, node) + size);
        n = &owned->node;
    } else {
        n = xcalloc(1, size);
    }
    n->stat = *stat;
    n->room = (uint8_t)room;
    n->name_len = name.len;
    memcpy(n->name, name.data, slice_size(name));
    znode_set_data(n, data);
    return n;
}

void znode_free(struct znode *n)
{
    free(long_data_of(n));
    free(n->stat.ephemeral_owner != 0 ? (void *)owned_znode_of(n) : n);
}

struct slice znode_data(const struct znode *n)
{
    if (n->data_len < 0) {
        return SLICE_NULL;
    }
    return (struct slice){ n->data_len > n->room ? long_data_of(n) : room_of(n), n->data_len };
}

void znode_set_data(struct znode *n, struct slice data)
{
    free(long_data_of(n));
    n->data_len = data.len;
    if (data.len > n->room) {
        const uint8_t *copy = xmemdup(data.data, (size_t)data.len);
        memcpy(room_of(n), &copy, sizeof(copy));
    } else if (data.len > 0) {
        memcpy(room_of(n), data.data, (size_t)data.len);
    }
}

uint32_t znode_body_crc(struct slice path, struct slice data)
{
    uint32_t crc = libdeflate_crc32(0, path.data, slice_size(path));
    return data.len > 0 ? libdeflate_crc32(crc, data.data, (size_t)data.len) : crc;
}

static uint8_t *store_long(uint8_t *at, int64_t v)
{
    uint64_t be = htobe64((uint64_t)v);
    memcpy(at, &be, 8);
    return at + 8;
}

static uint8_t *store_int(uint8_t *at, int32_t v)
{
    uint32_t be = htobe32((uint32_t)v);
    memcpy(at, &be, 4);
    return at + 4;
}

uint64_t znode_digest(uint32_t body_crc, const struct persisted_stat *p)
{
    uint8_t bytes[60];
    uint8_t *at = store_long(bytes, p->czxid);
    at = store_long(at, p->mzxid);
    at = store_long(at, p->pzxid);
    at = store_long(at, p->ctime_ms);
    at = store_long(at, p->mtime_ms);
    at = store_int(at, p->version);
    at = store_int(at, p->cversion);
    at = store_int(at, p->aversion);
    store_long(at, p->ephemeral_owner);
    return libdeflate_crc32(body_crc, bytes, sizeof(bytes));
}

void znode_append_path(const struct znode *n, struct buf *out)
{
    size_t len = 0;
    for (const struct znode *up = n; up->parent; up = up->parent) {
        len += (size_t)up->name_len + 1;
    }
    /* Filled from the end, so that no recursion follows the depth of the tree. */
    uint8_t *end = buf_reserve(out, len) + len;
    for (const struct znode *up = n; up->parent; up = up->parent) {
        end -= up->name_len;
        memcpy(end, up->name, (size_t)up->name_len);
        *--end = '/';
    }
    out->len += len;
}
