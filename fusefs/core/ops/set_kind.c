/* SPDX-License-Identifier: Apache-2.0 */
/* Implements setting the attribute user.zk.kind, which turns a file into a directory or a directory
 * into a file. */
#include <errno.h>
#include <stdlib.h>

#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/access.h"
#include "fusefs/core/file/zk_write.h"
#include "fusefs/core/notify/invalidation.h"
#include "fusefs/core/ops/xattr.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

struct turn {
    struct request r;
    struct inode *inode; /* holds a reference */
    char *path;          /* owned */
    int64_t czxid; /* identifies the znode to change, in case its path is reused; 0 if unknown */
    enum inode_kind kind;
    struct zk_write write;
};

static void turn_end(struct turn *t, int err)
{
    reply_err(&t->r, err);
    core_unref(t->r.core, t->inode);
    free(t->path);
    free(t);
}

/* Returns the live inode of the znode that the request refers to, or NULL if that znode is gone. */
static struct inode *find_live(struct turn *t)
{
    struct inode *live = core_find_path(t->r.core, t->path);
    bool is_known = live && live->stat_known && live->kind != INODE_UNKNOWN;
    if (is_known && t->czxid == 0) {
        t->czxid = live->stat.czxid;
    }
    return is_known && live->stat.czxid == t->czxid ? live : NULL;
}

/* Replies with success to the request with this id, unless it has already been replied to. */
static void end_invalidation(struct core *core, uint64_t id)
{
    list_for_each (l, &core->requests.waiting) {
        struct request *r = list_entry(l, struct request, link);
        if (r->id == id) {
            reply_err(r, 0);
            return;
        }
    }
}

static void on_invalidation_timeout(void *arg, bool is_due)
{
    (void)is_due;
    turn_end(arg, 0);
}

/* Invalidates the kernel's entry for a file that has become a directory, and then replies. The
 * reply has to wait, because the old entry would make the kernel fail a mkdir below that path with
 * ENOTDIR. The wait can deadlock: the invalidation needs the parent directory's lock, and the
 * holder of that lock may be waiting for the caller's inode lock. A timer therefore limits the
 * wait. */
static void invalidate_then_end(struct turn *t, struct inode *file)
{
    enum { INVALIDATION_TIMEOUT_MS = 1000 };
    request_note_succeeded(&t->r);
    invalidation_add(t->r.core, file, STALE_ENTRY);
    invalidation_after(t->r.core, end_invalidation, t->r.id);
    zk_request_timer(t->r.core, INVALIDATION_TIMEOUT_MS, on_invalidation_timeout, t);
    core_unref(t->r.core, t->inode);
    t->inode = NULL;
}

static void on_read(void *arg, int rc);

static void read_value(void *arg)
{
    struct turn *t = arg;
    fetch_value(t->r.core, t->inode, on_read, t);
}

static void on_set(void *arg, const struct zk_write_outcome *outcome)
{
    struct turn *t = arg;
    struct core *core = t->r.core;
    const struct zkc_result *result = outcome->reply;
    int rc = outcome->rc;
    struct inode *live = rc == ZOK ? find_live(t) : NULL;
    if (live && live->kind == INODE_DIR && t->kind == INODE_FILE) {
        cache_turn_into_file(&core->cache, live, result->stat, "", 0, core->now.ms);
    } else if (live && live->kind != t->kind) {
        invalidate_then_end(t, live);
        cache_learn_value(&core->cache, live, result->stat, NULL, -1, core->now.ms);
        return;
    }
    turn_end(t, errno_from_zk(rc));
}

static const struct zk_write_ops set_ops = { .read_back = read_value, .done = on_set };

static void on_read(void *arg, int rc)
{
    struct turn *t = arg;
    struct core *core = t->r.core;
    struct inode *live = rc == ZOK ? find_live(t) : NULL;
    if (!live) {
        bool is_gone = rc == ZOK || rc == ZNONODE;
        turn_end(t, is_gone ? ESTALE : errno_from_zk(in_doubt_failure(&t->write.change, rc)));
    } else if (live->kind == t->kind) {
        turn_end(t, 0);
    } else if (access_check_owner(&t->r, live->metadata.stored) != 0) {
        turn_end(t, EPERM);
    } else if (!live->parent ||
               (t->kind == INODE_FILE && cache_matches_dirs(&core->cache, live->path))) {
        turn_end(t, EBUSY);
    } else if (live->stat.numChildren > 0) {
        turn_end(t, ENOTEMPTY);
    } else if (t->kind == INODE_DIR && live->stat.dataLength > 0 &&
               stat_is_ephemeral(&live->stat)) {
        turn_end(t, ENOTDIR);
    } else if (t->kind == INODE_DIR && live->stat.dataLength > 0) {
        invalidate_then_end(t, live);
        cache_turn_into_dir(&core->cache, live);
    } else if (live->stat.dataLength > 0) {
        cache_turn_into_file(&core->cache, live, &live->stat, NULL, -1, core->now.ms);
        turn_end(t, 0);
    } else {
        zk_request_set(core, t->path, "", t->kind == INODE_DIR ? -1 : 0, live->stat.version, &t->r,
                       zk_write_on_reply, &t->write);
    }
}

void xattr_kind_set(struct request *r, struct inode *inode, enum inode_kind kind)
{
    struct turn *t = request_keep(r, sizeof(*t), REQUEST_CHANGES);
    if (t) {
        t->inode = inode_ref(inode);
        t->path = xstrdup(inode->path);
        t->czxid = inode->stat_known ? inode->stat.czxid : 0;
        t->kind = kind;
        t->write =
            (struct zk_write){ .ops = &set_ops, .arg = t, .change.kind = IN_DOUBT_AFTER_READ };
        read_value(t);
    }
}
