/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes one znode for UNLINK or RMDIR. An in-doubt delete is resolved by reading the znode back, or else fails with EIO. For
 * some programs the delete is deferred (compat/replacers.h). */
#include <errno.h>
#include <stdlib.h>

#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/compat/deferred_unlink.h"
#include "fusefs/core/compat/replacers.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/orphan.h"
#include "fusefs/core/file/zk_write.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/ops/deferred_op.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/watch_state.h"

/* How often a directory is tried again after queues of locks in it were deleted. */
enum { CLEARINGS_MAX = 3 };

struct gone {
    struct request r;
    struct inode *dir;   /* referenced */
    struct inode *inode; /* referenced; what is to be deleted, if that is known */
    char *path;          /* owned */
    struct zk_write write;
    bool has_successor; /* a look has found another znode of its name */
    int clearings;      /* how often queues of locks in it were deleted */
    /* Monotonic time when the caller started, if it is a replacer; else -1. */
    int64_t replacer_ms;
    struct Stat old;     /* at the dry run */
    struct value *value; /* counted; for who has it open, or NULL */
    int not_empty;
};

static void learn_deleted(struct gone *g)
{
    struct core *core = g->r.core;
    struct inode *inode = core_find_path(core, g->path);
    bool is_known = inode && inode->stat_known && g->write.change.czxid != 0;
    if (inode && (!is_known || inode->stat.czxid == g->write.change.czxid)) {
        inode_ref(inode);
        orphan_keep(core, inode, g->value);
        cache_removed(&core->cache, inode);
        core_unref(core, inode);
        inode_need_local(g->dir)->changed_ms = core->now.ms;
    }
    if (g->has_successor) {
        refetch_successor(core, g->dir, name_base(g->path));
    }
}

static void gone_end(struct gone *g, int err)
{
    struct core *core = g->r.core;
    bool is_own = !err && !g->r.is_given_up;
    if (is_own) {
        learn_deleted(g);
    }
    if (g->inode) {
        inode_need_local(g->inode)->deleting--;
        /* If the answer was lost, a read may have found it gone, and queued a notification. */
        if (is_own) {
            g->inode->kernel.entry = ENTRY_UNLINKED;
        }
        if (!is_own && !g->inode->dead && !watch_has_data(g->inode->watch)) {
            fetch_value(core, g->inode, NULL, NULL); /* its watch event was not of this delete */
        }
    }
    reply_err(&g->r, err);
    core_unref(core, g->inode);
    core_unref(core, g->dir);
    value_unref(g->value);
    free(g->path);
    free(g);
}

static void gone_send(void *arg)
{
    struct gone *g = arg;
    zk_request_delete(g->r.core, g->path, -1, &g->r, zk_write_on_reply, &g->write);
}

/* A directory in which there is nothing but queues of files' locks that nobody holds is empty. Whether all of them are gone shows
 * when the directory is deleted. */
static void on_gone_listed(void *arg, const struct zkc_result *result)
{
    struct gone *g = arg;
    bool may_look = result->rc != ZNOAUTH;
    if (result->rc != ZOK && may_look) {
        /* The delete would get the same reply by now, or is in doubt. */
        zk_write_on_reply(&g->write, result);
        return;
    }
    bool is_empty = may_look && g->clearings++ < CLEARINGS_MAX;
    for (int i = 0; is_empty && i < result->names->count; i++) {
        is_empty = lock_name_is_queue(result->names->data[i]);
    }
    for (int i = 0; is_empty && i < result->names->count; i++) {
        char *path = name_join(g->path, result->names->data[i]);
        zk_request_delete(g->r.core, path, -1, NULL, NULL, NULL);
        free(path);
    }
    if (is_empty) {
        gone_send(g);
    } else {
        gone_end(g, ENOTEMPTY);
    }
}

static void on_gone(void *arg, const struct zk_write_outcome *outcome)
{
    struct gone *g = arg;
    g->has_successor = outcome->is_read_back && outcome->reply->rc == ZOK;
    if (outcome->rc != ZNOTEMPTY) {
        gone_end(g, errno_from_zk(outcome->rc));
    } else if (g->not_empty == ENOTEMPTY) {
        zk_request_children(g->r.core, g->path, 0, on_gone_listed, g);
    } else {
        gone_end(g, g->not_empty);
    }
}

static const struct zk_write_ops delete_ops = { .send = gone_send, .done = on_gone };

/* ---- deferred ------------------------------------------------------------------------------------------------------------ */

static void on_dry_run(void *arg, const struct zkc_result *result)
{
    struct gone *g = arg;
    struct core *core = g->r.core;
    if (stat_is_ephemeral(&g->old) && !g->inode->dead && !replacers_dry_run_passed(result)) {
        gone_end(g, errno_from_zk(result->rc)); /* the replacement would be persistent */
        return;
    }
    if (!replacers_dry_run_passed(result) || g->inode->dead || g->r.is_given_up ||
        core->phase != CORE_SERVING) {
        gone_send(g); /* whatever there is against it is told by that */
        return;
    }
    /* The inode dies as with any deletion, but its name stays in the directory's listing: nothing is missing there. */
    deferred_unlink_add(core, g->path, &g->old, NULL, g->r.thread);
    orphan_keep(core, g->inode, g->value);
    inode_kill(&core->cache.table, g->inode);
    gone_end(g, 0);
}

static void gone_start(struct gone *g)
{
    bool is_replacing = replacers_is_replacing(&g->r, g->inode, g->replacer_ms);
    if (is_replacing && g->inode->stat.ephemeralOwner == g->r.core->session.id) {
        gone_end(g, EBUSY); /* its holder needs this inode, which a deferred unlink would end */
    } else if (is_replacing) {
        g->old = g->inode->stat;
        replacers_dry_run(&g->r, g->path, g->old.version, on_dry_run, g);
    } else {
        deferred_unlink_flush(g->r.core, g->path, gone_send, g);
    }
}

/* Without the value, which may not be read perhaps, the znode can be deleted all the same. */
static void on_gone_read(void *arg, int rc)
{
    struct gone *g = arg;
    (void)rc;
    g->value = g->inode->value ? value_ref(g->inode->value) : NULL;
    gone_start(g);
}

void delete_node(struct request *r, const struct op *op, struct inode *dir, int not_empty)
{
    struct core *core = r->core;
    struct inode *inode = inode_find_child(&core->cache.table, dir, op->name);
    int64_t replacer_ms = -1;
    if (inode && inode->dir.memfiles > 0) {
        reply_err(r, not_empty);
        return;
    }
    if (op->kind == OP_UNLINK && replacers_may_apply(core, inode) &&
        !deferred_op_query_kind(r, op, PROC_QUERY_REPLACER, &replacer_ms)) {
        return;
    }
    struct gone *g = request_keep(r, sizeof(*g), REQUEST_CHANGES);
    if (!g) {
        return;
    }
    g->dir = inode_ref(dir);
    g->path = name_join(dir->path, op->name);
    g->not_empty = not_empty;
    g->replacer_ms = replacer_ms;
    g->write = (struct zk_write){ .core = core, .ops = &delete_ops, .arg = g, .path = g->path };
    g->write.change =
        (struct in_doubt_write){ .kind = IN_DOUBT_DELETE,
                                 .version = -1,
                                 .czxid = inode && inode->stat_known ? inode->stat.czxid : 0 };
    if (inode) {
        g->inode = inode_ref(inode);
        inode_need_local(inode)->deleting++;
    }
    if (inode && orphan_needs_value(inode)) {
        fetch_value(core, inode, on_gone_read, g);
    } else {
        gone_start(g);
    }
}
