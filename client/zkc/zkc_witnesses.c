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

/* Returns an entry without a path, or NULL if the kind has its half, and all of those are newer than zxid. */
static struct zkc_witness *make_room(struct zkc_witnesses *all, int64_t zxid,
                                     enum zkc_witness_kind kind)
{
    if (all->count < ZKC_WITNESSES_MAX) {
        return &all->entries[all->count++];
    }
    struct zkc_witness *oldest_of[ZKC_WITNESS_KINDS] = { NULL };
    size_t own_count = 0;
    for (struct zkc_witness *w = all->entries; w < all->entries + all->count; w++) {
        enum zkc_witness_kind its = kind_of(w->zxid, w->czxid);
        own_count += its == kind;
        if (!oldest_of[its] || w->zxid < oldest_of[its]->zxid) {
            oldest_of[its] = w;
        }
    }
    enum zkc_witness_kind other =
        kind == ZKC_WITNESS_CREATED ? ZKC_WITNESS_CHANGED : ZKC_WITNESS_CREATED;
    enum zkc_witness_kind yielding = own_count < ZKC_WITNESSES_MAX / 2 ? other : kind;
    struct zkc_witness *oldest = oldest_of[yielding];
    zk_assert(oldest);
    if (yielding == kind && oldest->zxid >= zxid) {
        all->dropped_zxid[kind] = zxid;
        return NULL;
    }
    all->dropped_zxid[yielding] = oldest->zxid;
    free(oldest->path);
    return oldest;
}

void zkc_witnesses_note(struct zkc_witnesses *all, const char *path, const struct Stat *stat)
{
    int64_t zxid = zkc_newest_zxid(stat);
    enum zkc_witness_kind kind = kind_of(zxid, stat->czxid);
    /* Each member writes the built-in znodes below /zookeeper by itself. */
    if (zxid <= all->dropped_zxid[kind] || (stat->czxid == 0 && strcmp(path, "/") != 0)) {
        return;
    }
    uint64_t hash = hash_of(path);
    struct zkc_witness *witness = find(all, path, hash);
    if (!witness) {
        witness = make_room(all, zxid, kind);
        if (!witness) {
            return;
        }
        *witness = (struct zkc_witness){ .hash = hash, .path = xstrdup(path) };
    }
    if (zxid >= witness->zxid) {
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
    *witness = (struct zkc_witness){ .zxid = witness->zxid, .hash = hash_of(path), .path = path };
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
    /* A restored ensemble can use a zxid again, but not at the same time. */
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
