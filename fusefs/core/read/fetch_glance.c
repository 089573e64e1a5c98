/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>

#include "common/xalloc.h"
#include "fusefs/core/ask.h"
#include "fusefs/core/base/ensemble.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/awaited.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/cover.h"
#include "fusefs/core/tree/glance.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/times.h"
#include "fusefs/options/options.h"

void fetch_use_glance(struct core *core, struct inode *inode)
{
    const struct glance_entry *seen = inode->perms_known ? NULL : glance_find_inode(inode);
    if (seen && seen->perms_known) {
        cache_learn_perms(&core->cache, inode, seen->perms, seen->stat.aversion);
    }
}

void fetch_recall(struct core *core, struct inode *inode)
{
    const struct glance_entry *seen = inode->stat_known ? NULL : glance_find_inode(inode);
    if (seen && seen->kind != INODE_UNKNOWN) {
        inode_set_stat(&core->cache.table, inode, &seen->stat);
        inode->stat_known = true;
        inode_set_kind(inode, seen->kind);
        fetch_use_glance(core, inode);
    }
}

/* A glance that is being taken. */
struct glancing {
    struct core *core;
    struct inode *dir;         /* referenced */
    struct glance *glance;     /* counted; NULL until the names are known */
    struct fetch_batch *batch; /* of the reads of its names */
    done_fn done;
    void *arg;
};

/* ---- one name ---------------------------------------------------------------------------------------------------------- */

struct name_read {
    struct glancing *glancing;
    struct glance_entry *entry;
    char *path; /* owned */
};

/* kind: what the name has turned out to be; INODE_UNKNOWN: nothing. */
static void end_name(struct name_read *r, enum inode_kind kind)
{
    struct fetch_batch *batch = r->glancing->batch;
    r->entry->kind = (uint8_t)kind;
    r->glancing->glance->subdirs += kind == INODE_DIR;
    free(r->path);
    free(r);
    fetch_batch_leave(batch);
}

/* Returns the kind, as far as the Stat tells it. */
static enum inode_kind learn_stat(struct name_read *r, const struct Stat *stat)
{
    r->entry->stat = *stat;
    times_entry_read(r->glancing->dir, stat->ctime);
    return cache_kind_of(stat);
}

/* Null data make a directory, empty data a file; a file, too, if they may not be read. */
static void on_value(void *arg, const struct zkc_result *result)
{
    end_name(arg, result->rc == ZOK && !result->value ? INODE_DIR : INODE_FILE);
}

/* Without the right to see the ACL. */
static void on_stat(void *arg, const struct zkc_result *result)
{
    if (result->rc != ZOK) {
        end_name(arg, INODE_UNKNOWN);
    } else {
        end_name(arg, learn_stat(arg, result->stat) == INODE_DIR ? INODE_DIR : INODE_FILE);
    }
}

/* An ACL comes with the Stat. */
static void on_acl(void *arg, const struct zkc_result *result)
{
    struct name_read *r = arg;
    struct core *core = r->glancing->core;
    if (result->rc == ZNOAUTH) {
        ask_exists(core, r->path, ZKC_MANY, on_stat, r);
        return;
    }
    if (result->rc != ZOK) {
        if (result->rc != ZNONODE) {
            r->glancing->batch->rc = result->rc;
        }
        end_name(r, INODE_UNKNOWN);
        return;
    }
    enum inode_kind kind = learn_stat(r, result->stat);
    r->entry->perms = (uint8_t)perms_of_mount(core, result->acl);
    r->entry->perms_known = true;
    if (kind == INODE_UNKNOWN) {
        ask_get(core, r->path, ZKC_MANY, on_value, r);
    } else {
        end_name(r, kind);
    }
}

/* ---- all names --------------------------------------------------------------------------------------------------------- */

static void end_glancing(void *arg, int rc)
{
    struct glancing *g = arg;
    struct inode *dir = g->dir;
    if (g->glance && rc == ZOK && !dir->dead && !cover_is_armed(dir->cover)) {
        g->glance->is_second = dir->glance != NULL;
        g->glance->read_ms = g->core->now.ms;
        glance_unref(dir->glance);
        dir->glance = glance_ref(g->glance);
    }
    g->done(g->arg, rc);
    glance_unref(g->glance);
    core_unref(g->core, dir);
    free(g);
}

static void read_names(struct glancing *g)
{
    const struct listing *names = g->glance->names;
    g->batch = fetch_batch_new(end_glancing, g);
    for (size_t i = 0; i < names->count; i++) {
        struct name_read *r = xmalloc(sizeof(*r));
        *r = (struct name_read){ g, &g->glance->entries[i],
                                 name_join(g->dir->path, names->names[i]) };
        fetch_batch_join(g->batch);
        ask_get_acl(g->core, r->path, ZKC_MANY, on_acl, r);
    }
    fetch_batch_leave(g->batch);
}

/* The names are known and watched, or could not be read. */
static void on_names(void *arg, int rc)
{
    struct glancing *g = arg;
    struct inode *dir = g->dir;
    bool is_known = rc == ZOK && cache_is_covered(dir) && dir->listing;
    if (is_known && dir->listing->count <= (size_t)g->core->options->child_watches) {
        g->glance = glance_new(dir->listing);
    }
    if (g->glance) {
        read_names(g);
    } else if (rc == ZOK) {
        fetch_arm(g->core, dir, end_glancing, g);
    } else {
        end_glancing(g, rc);
    }
}

static void start_glance(struct core *core, struct inode *dir, done_fn done, void *arg)
{
    struct glancing *g = xmalloc(sizeof(*g));
    *g = (struct glancing){ .core = core, .dir = inode_ref(dir), .done = done, .arg = arg };
    if (cache_is_covered(dir) && dir->listing) {
        on_names(g, ZOK);
    } else {
        fetch_node(core, dir, on_names, g);
    }
}

void fetch_glance(struct core *core, struct inode *dir, done_fn done, void *arg)
{
    if (cover_is_armed(dir->cover) || glance_lasts(dir, core->now.ms)) {
        done(arg, ZOK);
    } else {
        (glance_is_enough(dir) ? start_glance : fetch_arm)(core, dir, done, arg);
    }
}

void fetch_dir(struct core *core, struct inode *dir, done_fn done, void *arg)
{
    (dir->glance && glance_is_enough(dir) ? start_glance : fetch_arm)(core, dir, done, arg);
}
