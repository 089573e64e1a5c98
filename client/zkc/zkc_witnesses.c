/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_witnesses.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

#include "common/assert.h"
#include "common/htable.h"
#include "common/xalloc.h"

int64_t zkc_newest_zxid(const struct Stat *stat)
{
    return stat->mzxid > stat->pzxid ? stat->mzxid : stat->pzxid;
}

static uint64_t hash_of(const char *path)
{
    return hash_bytes(path, strlen(path), 0);
}

static struct zkc_witness *find(struct zkc_witnesses *all, const char *path, uint64_t hash)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->entries[i].hash == hash && strcmp(all->entries[i].path, path) == 0) {
            return &all->entries[i];
        }
    }
    return NULL;
}

static enum zkc_witness_kind kind_of(int64_t zxid, int64_t czxid)
{
    return zxid == czxid ? ZKC_WITNESS_CREATED : ZKC_WITNESS_CHANGED;
}

static void name_witness(struct zkc_witness *witness, char *path)
{
    size_t len = strlen(path);
    witness->path = path;
    witness->hash = hash_of(path);
    for (int i = 0; i < ZKC_WITNESS_ANCESTORS; i++) {
        const char *slash = memrchr(path, '/', len);
        len = slash ? (size_t)(slash - path) : 0;
        witness->ancestors[i] = hash_bytes(path, len, 0);
    }
}

static struct zkc_witness *older(struct zkc_witness *a, struct zkc_witness *b)
{
    return a && a->zxid <= b->zxid ? a : b;
}

/* Finds the largest group of changed znodes that share a parent (level 0) or a grandparent (level
 * 1), and returns its oldest entry. Returns NULL if that group is small. */
static struct zkc_witness *find_crowded(struct zkc_witnesses *all, int level)
{
    enum { BUCKETS = 1024, CROWD_MIN = 32 };
    uint16_t counts[BUCKETS] = { 0 };
    size_t largest = 0;
    struct zkc_witness *end = all->entries + all->count;
    for (struct zkc_witness *w = all->entries; w < end; w++) {
        size_t bucket = w->ancestors[level] % BUCKETS;
        if (kind_of(w->zxid, w->czxid) == ZKC_WITNESS_CHANGED &&
            ++counts[bucket] > counts[largest]) {
            largest = bucket;
        }
    }
    struct zkc_witness *oldest = NULL;
    for (struct zkc_witness *w = all->entries; w < end && counts[largest] >= CROWD_MIN; w++) {
        if (kind_of(w->zxid, w->czxid) == ZKC_WITNESS_CHANGED &&
            w->ancestors[level] % BUCKETS == largest) {
            oldest = older(oldest, w);
        }
    }
    return oldest;
}

/* Chooses the entry to evict when the set is full and an entry of the given kind is to be added.
 * The caller still has to check which of the two entries is newer. */
static struct zkc_witness *choose_victim(struct zkc_witnesses *all, enum zkc_witness_kind kind)
{
    struct zkc_witness *oldest[ZKC_WITNESS_KINDS] = { NULL };
    size_t alike = 0;
    for (struct zkc_witness *w = all->entries; w < all->entries + all->count; w++) {
        enum zkc_witness_kind its = kind_of(w->zxid, w->czxid);
        oldest[its] = older(oldest[its], w);
        alike += its == kind;
    }
    if ((alike >= ZKC_WITNESSES_MAX / 2) == (kind == ZKC_WITNESS_CREATED)) {
        return oldest[ZKC_WITNESS_CREATED];
    }
    struct zkc_witness *crowded = NULL;
    for (int level = 0; level < ZKC_WITNESS_ANCESTORS && !crowded; level++) {
        crowded = find_crowded(all, level);
    }
    return crowded ? crowded : oldest[ZKC_WITNESS_CHANGED];
}

/* Adds an entry, and evicts another if the set is full. Returns NULL, and adds nothing, if the
 * entry to evict is of the same kind and at least as recent. */
static struct zkc_witness *add(struct zkc_witnesses *all, const char *path, int64_t zxid,
                               int64_t czxid)
{
    struct zkc_witness added = { .zxid = zxid, .czxid = czxid };
    name_witness(&added, xstrdup(path));
    if (all->count < ZKC_WITNESSES_MAX) {
        all->entries[all->count] = added;
        return &all->entries[all->count++];
    }
    struct zkc_witness *place = choose_victim(all, kind_of(zxid, czxid));
    zk_assert(place);
    enum zkc_witness_kind kind = kind_of(place->zxid, place->czxid);
    if (kind == kind_of(zxid, czxid) && place->zxid >= zxid) {
        all->dropped_zxid[kind] = zxid;
        free(added.path);
        return NULL;
    }
    all->dropped_zxid[kind] = place->zxid;
    free(place->path);
    *place = added;
    return place;
}

void zkc_witnesses_note(struct zkc_witnesses *all, const char *path, const struct Stat *stat)
{
    int64_t zxid = zkc_newest_zxid(stat);
    enum zkc_witness_kind kind = kind_of(zxid, stat->czxid);
    /* Skip changes that are too old to keep. Also skip the built-in znodes below /zookeeper, which
     * each member writes independently. */
    if (zxid <= all->dropped_zxid[kind] || (stat->czxid == 0 && strcmp(path, "/") != 0)) {
        return;
    }
    struct zkc_witness *witness = find(all, path, hash_of(path));
    if (!witness) {
        witness = add(all, path, zxid, stat->czxid);
    }
    if (witness && zxid >= witness->zxid) {
        witness->zxid = zxid;
        witness->czxid = stat->czxid;
        witness->mzxid = stat->mzxid;
        witness->pzxid = stat->pzxid;
        witness->mtime_ms = stat->mtime;
    }
}

void zkc_witness_move_up(struct zkc_witness *witness)
{
    char *path = witness->path;
    zk_assert(strcmp(path, "/") != 0);
    char *slash = strrchr(path, '/');
    slash[slash == path] = '\0';
    *witness = (struct zkc_witness){ .zxid = witness->zxid };
    name_witness(witness, path);
}

void zkc_witnesses_note_deleted(struct zkc_witnesses *all, const char *path)
{
    struct zkc_witness *entry = find(all, path, hash_of(path));
    if (!entry || strcmp(path, "/") == 0) {
        return;
    }
    struct zkc_witness moved = *entry;
    *entry = all->entries[--all->count];
    zkc_witness_move_up(&moved);
    struct zkc_witness *parent = find(all, moved.path, moved.hash);
    if (!parent) {
        all->entries[all->count++] = moved;
        return;
    }
    if (parent->zxid < moved.zxid) {
        parent->zxid = moved.zxid;
    }
    free(moved.path);
}

static int newest_first(const void *a, const void *b)
{
    int64_t first = ((const struct zkc_witness *)a)->zxid;
    int64_t second = ((const struct zkc_witness *)b)->zxid;
    return (first < second) - (first > second);
}

void zkc_witnesses_copy_sorted(const struct zkc_witnesses *all, struct zkc_witnesses *out)
{
    *out = *all;
    for (size_t i = 0; i < out->count; i++) {
        out->entries[i].path = xstrdup(all->entries[i].path);
    }
    qsort(out->entries, out->count, sizeof(out->entries[0]), newest_first);
}

void zkc_witnesses_clear(struct zkc_witnesses *all)
{
    for (size_t i = 0; i < all->count; i++) {
        free(all->entries[i].path);
    }
    all->count = 0;
    memset(all->dropped_zxid, 0, sizeof(all->dropped_zxid));
}

enum zkc_testimony zkc_witness_compare(const struct zkc_witness *witness, const struct Stat *now)
{
    /* A restored ensemble can reuse a zxid, but the new change then has a different mtime. */
    bool is_reused =
        witness->czxid > 0 && now->mzxid == witness->mzxid && now->mtime != witness->mtime_ms;
    if (zkc_newest_zxid(now) < witness->zxid || now->czxid < witness->czxid ||
        now->mzxid < witness->mzxid || now->pzxid < witness->pzxid || is_reused) {
        return ZKC_TESTIMONY_LOST;
    }
    bool has_data = witness->mzxid == witness->zxid && now->mzxid == witness->zxid;
    bool has_children = witness->pzxid == witness->zxid && now->pzxid == witness->zxid;
    return has_data || has_children ? ZKC_TESTIMONY_INTACT : ZKC_TESTIMONY_OVERWRITTEN;
}
