/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/glance.h"

#include <stdlib.h>
#include <string.h>

#include "common/try_alloc.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/listing.h"

enum {
    FRESH_MS = 100,  /* programs look a directory up, open it and read its names */
    WALK_MS = 10000, /* some look at all directories in one before they go on in the first */
};

struct glance *glance_new(struct listing *names)
{
    struct glance *g = try_calloc(1, sizeof(*g));
    struct glance_entry *entries = try_calloc(names->count + 1, sizeof(*entries));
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

struct glance *glance_ref(struct glance *g)
{
    g->refs++;
    return g;
}

void glance_unref(struct glance *g)
{
    if (!g || --g->refs > 0) {
        return;
    }
    listing_unref(g->names);
    free(g->entries);
    free(g);
}

const struct glance_entry *glance_find(const struct glance *g, const char *name)
{
    size_t at = g ? listing_index(g->names, name) : 0;
    bool is_there = g && at < g->names->count && strcmp(g->names->names[at], name) == 0;
    return is_there && g->entries[at].stat.czxid ? &g->entries[at] : NULL;
}

const struct glance_entry *glance_find_inode(const struct inode *inode)
{
    const struct glance_entry *e =
        inode->parent ? glance_find(inode->parent->glance, inode_name(inode)) : NULL;
    bool is_same = e && (!inode->stat_known || inode->stat.czxid == e->stat.czxid);
    return is_same ? e : NULL;
}

bool glance_lasts(const struct inode *dir, int64_t now_ms)
{
    const struct glance *g = dir->glance;
    return g && g->names == dir->listing && cache_is_covered(dir) && now_ms - g->read_ms < WALK_MS;
}

bool glance_is_fresh(const struct inode *dir, int64_t now_ms)
{
    return glance_lasts(dir, now_ms) && now_ms - dir->glance->read_ms < FRESH_MS;
}

bool glance_is_enough(const struct inode *dir)
{
    const struct glance *g = dir->glance;
    return !cover_is_asked(dir->cover) && (!g || (!g->is_used && !g->is_second));
}
