/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>

#include "common/xalloc.h"
#include "client/base/acl_metadata.h"
#include "client/base/ensemble.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/read/wait_queue.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/times.h"
#include "fusefs/core/tree/unwatched_listing.h"
#include "fusefs/core/tree/watch_state.h"
#include "fusefs/options/options.h"

void fetch_use_unwatched(struct core *core, struct inode *inode)
{
    const struct unwatched_entry *seen =
        inode->perms_known ? NULL : unwatched_listing_find_inode(inode);
    if (seen && seen->perms_known) {
        cache_learn_perms(&core->cache, inode, seen->perms, seen->stat.aversion);
    }
}

void fetch_recall(struct core *core, struct inode *inode)
{
    const struct unwatched_entry *seen =
        inode->stat_known || core->options->posix ? NULL : unwatched_listing_find_inode(inode);
    if (seen && seen->kind != INODE_UNKNOWN) {
        inode_set_stat(&core->cache.table, inode, &seen->stat);
        inode->stat_known = true;
        inode_set_kind(inode, seen->kind);
        fetch_use_unwatched(core, inode);
    }
}

/* An unwatched listing that is being read. */
struct dir_scan {
    struct core *core;
    struct inode *dir;                           /* referenced */
    struct unwatched_listing *unwatched_listing; /* counted; NULL until the names are known */
    struct fetch_batch *batch;                   /* of the reads of its names */
};

/* ---- one name ---------------------------------------------------------------------------------------------------------- */

struct name_read {
    struct dir_scan *scan;
    struct unwatched_entry *entry;
    char *path; /* owned */
};

/* kind: what the name has turned out to be; INODE_UNKNOWN: nothing. */
static void end_name(struct name_read *r, enum inode_kind kind)
{
    struct fetch_batch *batch = r->scan->batch;
    r->entry->kind = (uint8_t)kind;
    r->scan->unwatched_listing->subdirs += kind == INODE_DIR;
    free(r->path);
    free(r);
    fetch_batch_leave(batch);
}

/* Returns the kind, as far as the Stat tells it. */
static enum inode_kind learn_stat(struct name_read *r, const struct Stat *stat)
{
    r->entry->stat = *stat;
    times_entry_read(r->scan->dir, stat->ctime);
    return cache_kind_of(&r->scan->core->cache, r->path, stat);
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
    struct core *core = r->scan->core;
    if (result->rc == ZNOAUTH) {
        zk_request_exists(core, r->path, ZKC_MANY, on_stat, r);
        return;
    }
    if (result->rc != ZOK) {
        if (result->rc != ZNONODE) {
            r->scan->batch->rc = result->rc;
        }
        end_name(r, INODE_UNKNOWN);
        return;
    }
    enum inode_kind kind = learn_stat(r, result->stat);
    r->entry->perms = (uint8_t)perms_of_mount(core, result->acl);
    /* With metadata an inode needs the ACL itself (cache.h), so only the type is kept. */
    r->entry->perms_known = !core->options->posix;
    r->entry->is_link = core->options->posix && acl_metadata(result->acl).is_link;
    if (kind == INODE_UNKNOWN) {
        zk_request_get(core, r->path, ZKC_MANY, on_value, r);
    } else {
        end_name(r, kind);
    }
}

/* ---- all names --------------------------------------------------------------------------------------------------------- */

static void end_scan(void *arg, int rc)
{
    struct dir_scan *g = arg;
    struct inode *dir = g->dir;
    if (g->unwatched_listing && rc == ZOK && !dir->dead && !watch_is_armed(dir->watch)) {
        g->unwatched_listing->is_second = dir->dir.unwatched_listing != NULL;
        g->unwatched_listing->read_ms = g->core->now.ms;
        unwatched_listing_unref(dir->dir.unwatched_listing);
        dir->dir.unwatched_listing = unwatched_listing_ref(g->unwatched_listing);
    }
    wait_queue_wake(&dir->fetch.scan_waiters, rc);
    unwatched_listing_unref(g->unwatched_listing);
    core_unref(g->core, dir);
    free(g);
}

static void read_names(struct dir_scan *g)
{
    const struct listing *names = g->unwatched_listing->names;
    g->batch = fetch_batch_new(end_scan, g);
    for (size_t i = 0; i < names->count; i++) {
        struct name_read *r = xmalloc(sizeof(*r));
        *r = (struct name_read){ g, &g->unwatched_listing->entries[i],
                                 name_join(g->dir->path, names->names[i]) };
        fetch_batch_join(g->batch);
        zk_request_get_acl(g->core, r->path, ZKC_MANY, on_acl, r);
    }
    fetch_batch_leave(g->batch);
}

/* The names are known and watched, or could not be read. */
static void on_names(void *arg, int rc)
{
    struct dir_scan *g = arg;
    struct inode *dir = g->dir;
    bool is_known = rc == ZOK && cache_is_watched(dir) && dir->dir.listing;
    if (is_known && dir->dir.listing->count <= (size_t)g->core->options->child_watches) {
        g->unwatched_listing = unwatched_listing_new(dir->dir.listing);
    }
    if (g->unwatched_listing) {
        read_names(g);
    } else if (rc == ZOK) {
        fetch_arm(g->core, dir, end_scan, g);
    } else {
        end_scan(g, rc);
    }
}

static void start_scan(struct core *core, struct inode *dir, done_fn done, void *arg)
{
    bool is_first = list_is_empty(&dir->fetch.scan_waiters);
    wait_queue_add(&dir->fetch.scan_waiters, done, arg);
    if (!is_first) {
        return;
    }
    struct dir_scan *g = xmalloc(sizeof(*g));
    *g = (struct dir_scan){ .core = core, .dir = inode_ref(dir) };
    if (cache_is_watched(dir) && dir->dir.listing) {
        on_names(g, ZOK);
    } else {
        fetch_node(core, dir, on_names, g);
    }
}

void fetch_scan(struct core *core, struct inode *dir, done_fn done, void *arg)
{
    (unwatched_listing_is_enough(dir) ? start_scan : fetch_arm)(core, dir, done, arg);
}

void fetch_unwatched(struct core *core, struct inode *dir, done_fn done, void *arg)
{
    if (watch_is_armed(dir->watch) || unwatched_listing_lasts(dir, core->now.ms)) {
        done(arg, ZOK);
    } else {
        fetch_scan(core, dir, done, arg);
    }
}

void fetch_dir(struct core *core, struct inode *dir, done_fn done, void *arg)
{
    (dir->dir.unwatched_listing ? fetch_scan : fetch_arm)(core, dir, done, arg);
}
