/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>

#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/read/inode_fetch.h"
#include "fusefs/core/read/wait_queue.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/dir_summary.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/times.h"
#include "fusefs/core/tree/watch_state.h"
#include "fusefs/options/options.h"

struct summary_read {
    struct core *core;
    struct inode *dir;     /* holds a reference */
    struct listing *names; /* the directory's listing, with a reference; NULL until it is known */
    struct fetch_batch *batch; /* the reads of the directory's entries */
    unsigned subdirs;
};

/* ---- one entry ------------------------------------------------------------------------------- */

struct entry_read {
    struct summary_read *summary;
    char *path; /* owned; the path of the entry's znode */
};

static void end_entry(struct entry_read *r, bool is_dir)
{
    struct fetch_batch *batch = r->summary->batch;
    r->summary->subdirs += is_dir;
    free(r->path);
    free(r);
    fetch_batch_leave(batch);
}

/* A znode with null data counts as a directory, and a znode with empty or unreadable data as a
 * file. */
static void on_value(void *arg, const struct zkc_result *result)
{
    end_entry(arg, result->rc == ZOK && !result->value);
}

static void on_stat(void *arg, const struct zkc_result *result)
{
    struct entry_read *r = arg;
    struct core *core = r->summary->core;
    if (result->rc != ZOK) {
        if (result->rc != ZNONODE && result->rc != ZNOAUTH) {
            r->summary->batch->rc = result->rc;
        }
        end_entry(r, false);
        return;
    }
    times_entry_read(r->summary->dir, result->stat->ctime);
    enum inode_kind kind = cache_kind_of(&core->cache, r->path, result->stat);
    if (kind == INODE_UNKNOWN) {
        zk_request_get(core, r->path, ZKC_MANY, on_value, r);
    } else {
        end_entry(r, kind == INODE_DIR);
    }
}

/* ---- all entries ----------------------------------------------------------------------------- */

static void end_summary(void *arg, int rc)
{
    struct summary_read *s = arg;
    struct inode *dir = s->dir;
    if (s->names && rc == ZOK && !dir->dead && !watch_is_armed(dir->watch)) {
        dir_summary_set(&dir->dir.summary, s->names, s->subdirs, s->core->now.ms);
    }
    inode_fetch_wake(dir, FETCH_SUMMARY, rc);
    listing_unref(s->names);
    core_unref(s->core, dir);
    free(s);
}

static void read_entries(struct summary_read *s)
{
    s->names = listing_ref(s->dir->dir.listing);
    s->batch = fetch_batch_new(end_summary, s);
    for (size_t i = 0; i < s->names->count; i++) {
        struct entry_read *r = xmalloc(sizeof(*r));
        *r = (struct entry_read){ s, name_join(s->dir->path, s->names->names[i]) };
        fetch_batch_join(s->batch);
        zk_request_exists(s->core, r->path, ZKC_MANY, on_stat, r);
    }
    fetch_batch_leave(s->batch);
}

/* Continues fetch_summary after the attempt to list and watch the directory. rc is the result of
 * that attempt. */
static void on_names(void *arg, int rc)
{
    struct summary_read *s = arg;
    const struct listing *names = cache_is_watched(s->dir) ? s->dir->dir.listing : NULL;
    if (rc != ZOK) {
        end_summary(s, rc);
    } else if (names && names->count <= (size_t)s->core->options->child_watches) {
        read_entries(s);
    } else {
        fetch_arm(s->core, s->dir, end_summary, s);
    }
}

void fetch_summary(struct core *core, struct inode *dir, done_fn done, void *arg)
{
    if (watch_is_arming(dir->watch) || dir_summary_is_exhausted(&dir->dir.summary)) {
        fetch_arm(core, dir, done, arg);
        return;
    }
    if (!inode_fetch_wait(dir, FETCH_SUMMARY, done, arg)) {
        return;
    }
    struct summary_read *s = xmalloc(sizeof(*s));
    *s = (struct summary_read){ .core = core, .dir = inode_ref(dir) };
    if (cache_is_watched(dir) && dir->dir.listing) {
        on_names(s, ZOK);
    } else {
        fetch_node(core, dir, on_names, s);
    }
}
