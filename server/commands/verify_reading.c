/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/verify_reading.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/htable.h"
#include "common/xalloc.h"
#include "common/proto/zk_err.h"
#include "common/proto/path.h"

/* Seeds keep apart what has the same bytes. */
enum { SEED_BYTES = 1, SEED_NULL, SEED_NAME, SEED_PATH };

void verify_reading_fini(struct verify_reading *r)
{
    free((void *)r->children.raw.data);
    *r = VERIFY_READING_NONE;
}

static uint64_t hash_slice(struct slice s)
{
    return hash_bytes(s.data, slice_size(s), slice_is_null(s) ? SEED_NULL : SEED_BYTES);
}

static bool ends_with(struct slice path, const char *end)
{
    size_t len = strlen(end);
    return slice_size(path) >= len && memcmp(path.data + path.len - len, end, len) == 0;
}

void verify_reading_adopt_config(struct verify_reading *r, const struct verify_reading *other)
{
    uint64_t config = hash_bytes("config", strlen("config"), SEED_NAME);
    if (r->err == ZK_OK && other->err == ZK_OK && r->names + config == other->names) {
        struct vec names = other->children;
        names.raw.data = xmemdup(names.raw.data, names.raw.len);
        free((void *)r->children.raw.data);
        r->children = names;
        r->names = other->names;
        r->stat.num_children++;
        r->stat.cversion--; /* a server reports twice the creates, less the children */
    }
}

static bool is_made_by_each_server(struct slice path)
{
    return slice_eq_str(path, "/zookeeper/config") || ends_with(path, "/zookeeper_stats");
}

bool verify_reading_take_data(struct verify_reading *r, struct slice path, struct wire *body)
{
    struct slice data = wire_slice(body);
    struct znode_stat stat;
    if (!znode_stat_decode(body, &stat)) {
        return false;
    }
    r->err = ZK_OK;
    r->stat = stat;
    r->data = hash_slice(data);
    if (path_is_below(path, "/zookeeper")) {
        r->stat = (struct znode_stat){ .num_children = stat.num_children };
        if (is_made_by_each_server(path)) {
            r->data = 0;
        }
    }
    return true;
}

/* The vector's own bytes are hashed: the order of a list is part of it. */
bool verify_reading_take_acl(struct verify_reading *r, struct wire *body)
{
    const uint8_t *begin = body->at;
    int32_t count = wire_int(body);
    for (int32_t i = 0; i < count && wire_ok(body); i++) {
        struct acl acl;
        acl_decode(body, &acl);
    }
    r->acl = hash_bytes(begin, (size_t)(body->at - begin), SEED_BYTES);
    return wire_ok(body);
}

static void skip_name(struct wire *w)
{
    wire_slice(w);
}

bool verify_reading_take_children(struct verify_reading *r, struct wire *body)
{
    struct vec names = wire_vec(body, skip_name);
    if (!wire_ok(body)) {
        return false;
    }
    free((void *)r->children.raw.data);
    r->children = names;
    r->children.raw.data = names.raw.len > 0 ? xmemdup(names.raw.data, names.raw.len) : NULL;
    r->names = 0;
    struct wire w;
    wire_init_vec(&w, names);
    for (int32_t i = 0; i < names.count; i++) {
        struct slice name = wire_slice(&w);
        r->names += hash_bytes(name.data, slice_size(name), SEED_NAME);
    }
    return true;
}

/* ---- comparison ------------------------------------------------------------------------------ */

/* X(field, format, type) for each field of the Stat; all of them come from the txns. */
#define STAT_FIELDS(X)                                                                             \
    X(czxid, "0x%" PRIx64)                                                                         \
    X(mzxid, "0x%" PRIx64)                                                                         \
    X(pzxid, "0x%" PRIx64)                                                                         \
    X(ctime_ms, "%" PRId64)                                                                        \
    X(mtime_ms, "%" PRId64)                                                                        \
    X(version, "%" PRId32)                                                                         \
    X(cversion, "%" PRId32)                                                                        \
    X(aversion, "%" PRId32)                                                                        \
    X(ephemeral_owner, "0x%" PRIx64)                                                               \
    X(data_length, "%" PRId32)                                                                     \
    X(num_children, "%" PRId32)

static bool stat_equal(const struct znode_stat *a, const struct znode_stat *b)
{
#define DIFFERS(field, format)                                                                     \
    if (a->field != b->field) {                                                                    \
        return false;                                                                              \
    }
    STAT_FIELDS(DIFFERS)
#undef DIFFERS
    return true;
}

bool verify_reading_equal(const struct verify_reading *a, const struct verify_reading *b)
{
    if (a->err != ZK_OK || b->err != ZK_OK) {
        return a->err == b->err;
    }
    return a->data == b->data && a->acl == b->acl && a->names == b->names &&
           a->children.count == b->children.count && stat_equal(&a->stat, &b->stat);
}

uint64_t verify_reading_digest(const struct verify_reading *r, struct slice path)
{
    struct buf all = BUF_EMPTY;
    znode_stat_encode(&all, &r->stat);
    put_long(&all, (int64_t)r->data);
    put_long(&all, (int64_t)r->acl);
    put_long(&all, (int64_t)hash_bytes(path.data, slice_size(path), SEED_PATH));
    uint64_t digest = hash_bytes(buf_head(&all), buf_readable(&all), SEED_BYTES);
    buf_fini(&all);
    return digest;
}

void verify_reading_describe(const struct verify_reading *a, const struct verify_reading *b,
                             struct buf *out)
{
    const char *comma = "";
#define WORD(differs, word)                                                                        \
    if (differs) {                                                                                 \
        buf_printf(out, "%s%s", comma, word);                                                      \
        comma = ", ";                                                                              \
    }
    WORD(a->data != b->data, "data differs")
    WORD(a->acl != b->acl, "ACL differs")
    WORD(a->names != b->names || a->children.count != b->children.count, "children differ")
#undef WORD
#define FIELD(field, format)                                                                       \
    if (a->stat.field != b->stat.field) {                                                          \
        buf_printf(out, "%s" #field " " format " | " format, comma, a->stat.field, b->stat.field); \
        comma = ", ";                                                                              \
    }
    STAT_FIELDS(FIELD)
#undef FIELD
}

/* ---- children -------------------------------------------------------------------------------- */

static int compare_names(const void *one, const void *other)
{
    const struct slice *a = one;
    const struct slice *b = other;
    int order = memcmp(a->data, b->data, (size_t)(a->len < b->len ? a->len : b->len));
    return order ? order : a->len - b->len;
}

static size_t collect(struct vec names, struct slice *out)
{
    struct wire w;
    wire_init_vec(&w, names);
    for (int32_t i = 0; i < names.count; i++) {
        out[i] = wire_slice(&w);
    }
    return names.count > 0 ? (size_t)names.count : 0;
}

void verify_reading_each_child(const struct verify_reading *a, const struct verify_reading *b,
                               void (*fn)(void *arg, struct slice name), void *arg)
{
    bool same = a->names == b->names && a->children.count == b->children.count;
    size_t room = (size_t)(a->children.count > 0 ? a->children.count : 0) +
                  (size_t)(b->children.count > 0 ? b->children.count : 0);
    if (room == 0) {
        return;
    }
    struct slice *names = xmalloc(room * sizeof(*names));
    size_t count = collect(a->children, names);
    if (!same) {
        count += collect(b->children, names + count);
        qsort(names, count, sizeof(*names), compare_names);
    }
    for (size_t i = 0; i < count; i++) {
        if (same || i == 0 || compare_names(&names[i - 1], &names[i]) != 0) {
            fn(arg, names[i]);
        }
    }
    free(names);
}
