/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/unwatched_listing.h"

#include <stdlib.h>
#include <string.h>

#include "common/try_alloc.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/listing.h"

enum {
    FRESH_MS = 100,  /* programs look a directory up, open it and read its names */
    WALK_MS = 10000, /* some look at all directories in one before they go on in the first */
};

struct unwatched_listing *unwatched_listing_new(struct listing *names)
{
    struct unwatched_listing *g = try_calloc(1, sizeof(*g));
    struct unwatched_entry *entries = try_calloc(names->count + 1, sizeof(*entries));
    if (!g || !entries) {
        free(g);
        free(entries);
        return NULL;
    }
    g->refs = 1;
    g->names = listing_ref(names);
    g->entries = entries;
    return g;
}

struct unwatched_listing *unwatched_listing_ref(struct unwatched_listing *g)
{
    g->refs++;
    return g;
}

void unwatched_listing_unref(struct unwatched_listing *g)
{
    if (!g || --g->refs > 0) {
        return;
    }
    listing_unref(g->names);
    free(g->entries);
    free(g);
}

const struct unwatched_entry *unwatched_listing_find(const struct unwatched_listing *g,
                                                     const char *name)
{
    size_t at = g ? listing_index(g->names, name) : 0;
    bool is_there = g && at < g->names->count && strcmp(g->names->names[at], name) == 0;
    return is_there && g->entries[at].stat.czxid ? &g->entries[at] : NULL;
}

const struct unwatched_entry *unwatched_listing_find_inode(const struct inode *inode)
{
    const struct unwatched_entry *e =
        inode->parent
            ? unwatched_listing_find(inode->parent->dir.unwatched_listing, inode_name(inode))
            : NULL;
    bool is_same = e && (!inode->stat_known || inode->stat.czxid == e->stat.czxid);
    return is_same ? e : NULL;
}

bool unwatched_listing_lasts(const struct inode *dir, int64_t now_ms)
{
    const struct unwatched_listing *g = dir->dir.unwatched_listing;
    return g && g->names == dir->dir.listing && cache_is_watched(dir) &&
           now_ms - g->read_ms < WALK_MS;
}

bool unwatched_listing_is_fresh(const struct inode *dir, int64_t now_ms)
{
    return unwatched_listing_lasts(dir, now_ms) &&
           now_ms - dir->dir.unwatched_listing->read_ms < FRESH_MS;
}

bool unwatched_listing_is_enough(const struct inode *dir)
{
    const struct unwatched_listing *g = dir->dir.unwatched_listing;
    return !watch_is_arming(dir->watch) && (!g || (!g->is_used && !g->is_second));
}
