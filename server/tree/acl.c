/* SPDX-License-Identifier: Apache-2.0 */
#include "server/tree/acl.h"

#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/proto/opcode.h"
#include "common/xalloc.h"
#include "server/tree/ip_range.h"
#include "server/tree/x500_name.h"

/* ---- checks -------------------------------------------------------------------------------------- */

/* As Apache's SASLAuthenticationProvider: who is called `super' is everybody. */
static bool sasl_matches(struct acl_rules rules, struct slice entry, struct slice id)
{
    return slice_eq(id, entry) || slice_eq_str(id, "super") ||
           (rules.any_sasl_user && slice_eq_str(entry, rules.any_sasl_user));
}

static bool id_matches(struct acl_rules rules, const struct acl *entry, const struct id *id)
{
    if (slice_eq_str(id->scheme, "ip")) {
        return ip_range_contains(entry->id, id->id);
    }
    return slice_eq_str(id->scheme, "sasl") ? sasl_matches(rules, entry->id, id->id)
                                            : slice_eq(id->id, entry->id);
}

static bool scheme_matches(struct acl_rules rules, const struct acl *entry, struct vec ids)
{
    struct wire w;
    wire_init_vec(&w, ids);
    for (int32_t i = 0; i < ids.count; i++) {
        struct id id;
        id_decode(&w, &id);
        if (slice_eq(id.scheme, entry->scheme) && id_matches(rules, entry, &id)) {
            return true;
        }
    }
    return false;
}

static bool is_world(const struct acl *entry)
{
    return slice_eq_str(entry->scheme, "world") && slice_eq_str(entry->id, "anyone");
}

bool acl_is_super(struct vec ids)
{
    struct wire w;
    wire_init_vec(&w, ids);
    for (int32_t i = 0; i < ids.count; i++) {
        struct id id;
        id_decode(&w, &id);
        if (slice_eq_str(id.scheme, "super")) {
            return true;
        }
    }
    return false;
}

bool acl_permits(struct acl_rules rules, struct vec acl, int32_t perms, struct vec ids)
{
    if (rules.skip || acl.count <= 0) {
        return true;
    }
    struct wire w;
    wire_init_vec(&w, acl);
    for (int32_t i = 0; i < acl.count; i++) {
        struct acl entry;
        acl_decode(&w, &entry);
        if ((entry.perms & perms) != 0 &&
            (is_world(&entry) || scheme_matches(rules, &entry, ids))) {
            return true;
        }
    }
    return acl_is_super(ids);
}

/* Without ADMIN a digest id shows as "user:x". */
static void put_masked_acl(struct buf *out, struct vec acl)
{
    struct buf masked = BUF_EMPTY;
    struct wire w;
    put_int(out, acl.count);
    wire_init_vec(&w, acl);
    for (int32_t i = 0; i < acl.count; i++) {
        struct acl entry;
        acl_decode(&w, &entry);
        const uint8_t *colon = NULL;
        if (slice_eq_str(entry.scheme, "digest") && entry.id.len > 0) {
            colon = memchr(entry.id.data, ':', (size_t)entry.id.len);
        }
        if (colon) {
            buf_reset(&masked);
            buf_append(&masked, entry.id.data, (size_t)(colon - entry.id.data));
            buf_append_str(&masked, ":x");
            entry.id = (struct slice){ masked.data, (int32_t)masked.len };
        }
        acl_encode(out, &entry);
    }
    buf_fini(&masked);
}

void acl_put_visible(struct buf *out, struct acl_rules rules, struct vec acl, struct vec ids)
{
    if (acl_permits(rules, acl, PERM_ADMIN, ids)) {
        put_vec(out, acl);
    } else {
        put_masked_acl(out, acl);
    }
}

/* user:hash with exactly one colon in it, neither part empty at the end. */
static bool digest_is_valid(struct slice id)
{
    const uint8_t *colon = id.len > 0 ? memchr(id.data, ':', (size_t)id.len) : NULL;
    if (!colon) {
        return false;
    }
    const uint8_t *end = id.data + id.len;
    /* Java's split drops trailing empty pieces: "a:b:" still has two, "a:" has one. */
    while (end > id.data && end[-1] == ':') {
        end--;
    }
    return end > colon + 1 && !memchr(colon + 1, ':', (size_t)(end - colon - 1));
}

/* A name without a realm, which may have any characters, or what Kerberos calls a principal: primary[/instance]@REALM. */
static bool sasl_is_valid(struct slice id)
{
    const uint8_t *end = id.data + slice_size(id);
    const uint8_t *at = slice_size(id) > 0 ? memchr(id.data, '@', slice_size(id)) : NULL;
    if (!at) {
        return true;
    }
    int slashes = 0;
    for (const uint8_t *c = id.data; c < at; c++) {
        slashes += *c == '/';
    }
    size_t realm_len = (size_t)(end - at - 1);
    return slashes < 2 && !memchr(at + 1, '/', realm_len) && !memchr(at + 1, '@', realm_len);
}

static bool entry_is_valid(const struct acl *entry)
{
    if (slice_eq_str(entry->scheme, "world")) {
        return slice_eq_str(entry->id, "anyone");
    }
    if (slice_eq_str(entry->scheme, "digest")) {
        return digest_is_valid(entry->id);
    }
    if (slice_eq_str(entry->scheme, "x509")) {
        return x500_name_is_valid(entry->id);
    }
    if (slice_eq_str(entry->scheme, "sasl")) {
        return sasl_is_valid(entry->id);
    }
    struct ip_range ignored;
    return slice_eq_str(entry->scheme, "ip") && ip_range_parse(entry->id, &ignored);
}

/* One entry of a list. */
struct piece {
    struct slice bytes;
    bool is_repeated; /* an equal one stands in front of it */
};

static int compare_pieces(const void *a, const void *b)
{
    const struct piece *x = *(const struct piece *const *)a;
    const struct piece *y = *(const struct piece *const *)b;
    int32_t shorter = x->bytes.len < y->bytes.len ? x->bytes.len : y->bytes.len;
    int order = memcmp(x->bytes.data, y->bytes.data, (size_t)shorter);
    if (order == 0) {
        order = (x->bytes.len > y->bytes.len) - (x->bytes.len < y->bytes.len);
    }
    return order != 0 ? order : (x > y) - (x < y);
}

/* In sorted order equal ones are neighbours: a request can bring 50,000 entries. */
static void find_repeated(struct piece *all, size_t count)
{
    struct piece **sorted = xmalloc(count * sizeof(*sorted));
    for (size_t i = 0; i < count; i++) {
        sorted[i] = &all[i];
    }
    qsort(sorted, count, sizeof(*sorted), compare_pieces);
    for (size_t i = 1; i < count; i++) {
        sorted[i]->is_repeated = slice_eq(sorted[i]->bytes, sorted[i - 1]->bytes);
    }
    free(sorted);
}

/* Each entry once, where it stands first. kept is the memory of the result if anything was dropped. */
static struct vec drop_repeated(struct vec acl, struct buf *kept)
{
    if (acl.count < 2) {
        return acl;
    }
    size_t count = (size_t)acl.count;
    struct piece *all = xcalloc(count, sizeof(*all));
    struct wire w;
    wire_init_vec(&w, acl);
    for (size_t i = 0; i < count; i++) {
        struct acl ignored;
        const uint8_t *start = w.at;
        acl_decode(&w, &ignored);
        all[i].bytes = (struct slice){ start, (int32_t)(w.at - start) };
    }
    find_repeated(all, count);
    struct vec result = { 0, SLICE_EMPTY };
    for (size_t i = 0; i < count; i++) {
        if (!all[i].is_repeated) {
            buf_append(kept, all[i].bytes.data, slice_size(all[i].bytes));
            result.count++;
        }
    }
    result.raw = (struct slice){ kept->data, (int32_t)kept->len };
    free(all);
    return result;
}

/* The caller's ids that count as authenticated, each with the entry's permissions. How many. */
static int32_t expand_auth(struct buf *out, int32_t perms, struct vec ids)
{
    int32_t added = 0;
    struct wire w;
    wire_init_vec(&w, ids);
    for (int32_t i = 0; i < ids.count; i++) {
        struct id id;
        id_decode(&w, &id);
        if (slice_eq_str(id.scheme, "digest") || slice_eq_str(id.scheme, "x509") ||
            slice_eq_str(id.scheme, "sasl")) {
            struct acl entry = { perms, id.scheme, id.id };
            acl_encode(out, &entry);
            added++;
        }
    }
    return added;
}

/* No id where Apache's code reads one, and fails. */
static bool lacks_id(const struct acl *entry)
{
    return slice_is_null(entry->id) && !slice_eq_str(entry->scheme, "auth");
}

static bool has_scheme(struct acl_schemes schemes, struct slice name)
{
    return slice_eq_str(name, "auth") || slice_eq_str(name, "world") || slice_eq_str(name, "ip") ||
           (slice_eq_str(name, "digest") && !schemes.without_digest) ||
           (slice_eq_str(name, "x509") && schemes.with_x509) ||
           (slice_eq_str(name, "sasl") && schemes.with_sasl);
}

/* Appends what is stored for one entry; how many, or an error. */
static enum zk_err fix_up_entry(const struct acl *entry, struct vec ids, struct acl_schemes schemes,
                                struct buf *out, int32_t *count)
{
    bool is_known = has_scheme(schemes, entry->scheme);
    if (is_known && lacks_id(entry)) {
        return ZK_MARSHALLING_ERROR;
    }
    int32_t added = 0;
    if (slice_eq_str(entry->scheme, "auth")) {
        added = expand_auth(out, entry->perms, ids);
    } else if (is_known && entry_is_valid(entry)) {
        acl_encode(out, entry);
        added = 1;
    }
    *count += added;
    return added > 0 ? ZK_OK : ZK_INVALID_ACL;
}

enum zk_err acl_fix_up(struct vec acl, struct vec ids, struct acl_schemes schemes, size_t bytes_max,
                       struct buf *out)
{
    struct buf kept = BUF_EMPTY;
    enum zk_err err = acl.count > 0 ? ZK_OK : ZK_INVALID_ACL;
    size_t at = out->len;
    int32_t count = 0;
    struct wire w;
    acl = drop_repeated(acl, &kept);
    wire_init_vec(&w, acl);
    put_int(out, 0);
    for (int32_t i = 0; i < acl.count && err == ZK_OK; i++) {
        struct acl entry;
        acl_decode(&w, &entry);
        err = fix_up_entry(&entry, ids, schemes, out, &count);
        if (out->len - at > bytes_max) {
            err = ZK_MARSHALLING_ERROR;
        }
    }
    buf_fini(&kept);
    if (err != ZK_OK) {
        out->len = at;
        return err;
    }
    put_int_at(out, at, count);
    return ZK_OK;
}

struct vec acl_open(void)
{
    static const uint8_t raw[] = "\0\0\0\x1f\0\0\0\5world\0\0\0\6anyone";
    return (struct vec){ 1, { raw, sizeof(raw) - 1 } };
}

struct vec acl_read_only(void)
{
    static const uint8_t raw[] = "\0\0\0\1\0\0\0\5world\0\0\0\6anyone";
    return (struct vec){ 1, { raw, sizeof(raw) - 1 } };
}

struct vec acl_none(void)
{
    static const uint8_t raw[] = "\0\0\0\0\0\0\0\5world\0\0\0\6anyone";
    return (struct vec){ 1, { raw, sizeof(raw) - 1 } };
}

/* ---- table --------------------------------------------------------------------------------------- */

struct acl_list *acl_list_new(struct vec acl)
{
    size_t len = slice_size(acl.raw);
    struct acl_list *l = xmalloc(sizeof(*l) + len);
    *l = (struct acl_list){ 1, { acl.count, { (uint8_t *)(l + 1), acl.raw.len } } };
    if (len > 0) {
        memcpy(l + 1, acl.raw.data, len);
    }
    return l;
}

void acl_list_unref(struct acl_list *l)
{
    if (--l->refs == 0) {
        free(l);
    }
}

void acl_table_init(struct acl_table *t, uint64_t hash_seed)
{
    htable_init(&t->by_content);
    htable_init(&t->by_id);
    list_init(&t->all);
    t->last_id = 0;
    t->hash_seed = hash_seed;
}

static void drop_entry(struct acl_table *t, struct acl_entry *e)
{
    htable_remove(&t->by_content, &e->by_content);
    list_remove(&e->all);
    htable_remove(&t->by_id, &e->by_id);
    acl_list_unref(e->list);
    free(e);
}

void acl_table_fini(struct acl_table *t)
{
    list_for_each_safe (it, next, &t->all) {
        drop_entry(t, list_entry(it, struct acl_entry, all));
    }
    htable_fini(&t->by_content);
    htable_fini(&t->by_id);
}

static uint64_t content_hash(const struct acl_table *t, struct vec acl)
{
    return hash_bytes(acl.raw.data, slice_size(acl.raw), t->hash_seed);
}

static struct acl_entry *find_content(const struct acl_table *t, struct vec acl)
{
    uint64_t hash = content_hash(t, acl);
    for (struct hlink *l = htable_first(&t->by_content, hash); l; l = hlink_next(l, hash)) {
        struct acl_entry *e = list_entry(l, struct acl_entry, by_content);
        if (e->list->acl.count == acl.count && slice_eq(e->list->acl.raw, acl.raw)) {
            return e;
        }
    }
    return NULL;
}

static struct acl_entry *find_id(const struct acl_table *t, int64_t id)
{
    uint64_t hash = hash_u64((uint64_t)id, t->hash_seed);
    for (struct hlink *l = htable_first(&t->by_id, hash); l; l = hlink_next(l, hash)) {
        struct acl_entry *e = list_entry(l, struct acl_entry, by_id);
        if (e->id == id) {
            return e;
        }
    }
    return NULL;
}

static struct acl_entry *add_entry(struct acl_table *t, int64_t id, struct vec acl)
{
    struct acl_entry *e = xmalloc(sizeof(*e));
    e->id = id;
    e->refcount = 0;
    e->list = acl_list_new(acl);
    htable_insert(&t->by_content, &e->by_content, content_hash(t, acl));
    list_push_back(&t->all, &e->all);
    htable_insert(&t->by_id, &e->by_id, hash_u64((uint64_t)id, t->hash_seed));
    if (id > t->last_id) {
        t->last_id = id;
    }
    return e;
}

int64_t acl_table_ref(struct acl_table *t, struct vec acl)
{
    struct acl_entry *e = find_content(t, acl);
    if (!e) {
        e = add_entry(t, t->last_id + 1, acl);
    }
    e->refcount++;
    return e->id;
}

bool acl_table_ref_id(struct acl_table *t, int64_t id)
{
    if (id == ACL_ID_OPEN) {
        return true;
    }
    struct acl_entry *e = find_id(t, id);
    if (e) {
        e->refcount++;
    }
    return e != NULL;
}

void acl_table_unref(struct acl_table *t, int64_t id)
{
    struct acl_entry *e = find_id(t, id);
    if (e && --e->refcount == 0) {
        drop_entry(t, e);
    }
}

struct acl_list *acl_table_get_list(const struct acl_table *t, int64_t id)
{
    const struct acl_entry *e = find_id(t, id);
    return e ? e->list : NULL;
}

struct vec acl_table_get(const struct acl_table *t, int64_t id)
{
    const struct acl_list *l = acl_table_get_list(t, id);
    return l ? l->acl : acl_open();
}

/* Ids count up from 1 with the lists ever made; a snapshot whose ids are far beyond is not one. */
#define ACL_ID_MAX ((int64_t)1 << 48)

bool acl_table_load(struct acl_table *t, int64_t id, struct vec acl)
{
    if (id <= 0 || id > ACL_ID_MAX || find_id(t, id)) {
        return false;
    }
    add_entry(t, id, acl);
    return true;
}

void acl_table_sweep(struct acl_table *t)
{
    list_for_each_safe (it, next, &t->all) {
        struct acl_entry *e = list_entry(it, struct acl_entry, all);
        if (e->refcount == 0) {
            drop_entry(t, e);
        }
    }
}

void acl_table_encode(const struct acl_table *t, struct buf *out)
{
    put_int(out, (int32_t)t->by_content.count);
    list_for_each (it, &t->all) {
        const struct acl_entry *e = list_entry(it, struct acl_entry, all);
        put_long(out, e->id);
        put_vec(out, e->list->acl);
    }
}
