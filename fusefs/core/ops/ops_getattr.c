/* SPDX-License-Identifier: Apache-2.0 */
/*
 * GETATTR. Whoever has the file open is told the size of the version that his next read gives, which is an older one in the
 * middle of a pass (pass.h). The kernel asks before each read through its page cache, with the descriptor, and for stat(2) and
 * fstat(2), without one.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "common/list.h"
#include "fusefs/core/base/errno_map.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/attr.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/moves.h"
#include "fusefs/core/notice/notify.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/request.h"
#include "fusefs/core/tree/due.h"
#include "fusefs/core/tree/inode.h"

enum { NS_PER_MS = 1000000 };

struct getattr {
    struct request r;
    struct inode *inode;   /* referenced */
    struct handle *handle; /* referenced; NULL: none given */
    unsigned notices;      /* notify_count when it was asked for */
};

/* The answer to PEEK_OFFSET where it need not be asked. */
static const struct peek nowhere = { .found = -1 };

/* ---- the answer -------------------------------------------------------------------------------------------------------- */

/* Returns the handle whose version is told; NULL: the published one is. h: the kernel asks before it reads or seeks by this;
 * NULL: somebody asks who stands in the file where the peek says, or nowhere. is_in_vain: the kernel will not take the answer
 * over. *is_recalled: what it was told of the size does not hold. */
static const struct handle *choose(const struct request *r, struct inode *inode, struct handle *h,
                                   const struct peek *where, bool is_in_vain, bool *is_recalled)
{
    off_t at = where->found < 0 ? 0 : where->found; /* who cannot be seen is taken to start over */
    bool is_reading = h && h->is_cached && !where->only_asks;
    *is_recalled = is_reading && handle_recall(h, at);
    struct handle *own = h ? h : handle_find_changed(inode, r->thread);
    struct handle *asks = own || where->found < 0 ? own : handle_find_asker(inode, r->thread);
    if (!asks || !handle_is_old(asks)) {
        return own;
    }
    bool has_new_size = inode->size_mzxid == inode->stat.mzxid;
    if (is_reading && is_in_vain && !has_new_size) {
        handle_look_in_vain(h);
        return h;
    }
    bool is_kept =
        is_reading ? handle_look(h, at) : handle_keeps_version(asks, at, r->core->now.ms);
    return is_kept ? asks : NULL;
}

/* Returns the time by which the kernel drops pages that are wrong for who is about to read (FUSE_AUTO_INVAL_DATA): another one
 * in the same millisecond after each drop. It may not take an answer over, if it has heard anything else of the file since it
 * asked, and so is told the same again until it has read new pages, and for as long as there are readers of an older version.
 * The true time would not do: two versions can have the same time and size. */
static long tell_drops(struct inode *inode, int64_t wanted, long nsec)
{
    bool is_in_doubt = handle_doubts_pages(inode, wanted);
    if (is_in_doubt && inode->page_mzxid != 0) {
        inode->page_mzxid = 0;
        inode->page_drops++;
    } else if (!is_in_doubt && !handle_find(inode, handle_is_old)) {
        inode->page_drops = 0;
    }
    return nsec - nsec % NS_PER_MS + (nsec + inode->page_drops) % NS_PER_MS;
}

static void answer(struct request *r, struct inode *inode, struct handle *h, unsigned notices,
                   const struct peek *where)
{
    struct core *core = r->core;
    if (h && h->is_cached) {
        handle_note_read(h); /* it is about to, from the kernel's pages */
    }
    bool is_in_vain = notify_count(core, inode->ino) != notices;
    bool is_recalled;
    const struct handle *seen_by = choose(r, inode, h, where, is_in_vain, &is_recalled);
    bool is_old = seen_by && handle_is_old(seen_by);
    int64_t wanted = is_old ? seen_by->value->mzxid : inode->stat.mzxid;
    double timeout = is_old ? 0 : attr_timeout(inode);
    struct stat attr;
    attr_fill(core, inode, seen_by, &attr);
    if (h && h->is_cached) {
        attr.st_mtim.tv_nsec = tell_drops(inode, wanted, attr.st_mtim.tv_nsec);
    }
    if (is_recalled || (!h && (is_old || handle_keeps_size(inode)))) {
        move_drop_attr(core, inode->ino);
    } else if (!is_in_vain) {
        inode->size_mzxid = wanted;
    }
    ops_reply_attr(r, &attr, timeout);
}

/* ---- what has to be known for it --------------------------------------------------------------------------------------- */

/* Whether the file has changed under a reader, so that it matters where the caller stands in it. */
static bool needs_offset(const struct inode *inode, const struct handle *h)
{
    return handle_find(inode, handle_is_old) || (h && h->left);
}

static void getattr_end(struct getattr *g, int err, const struct peek *where)
{
    if (g->handle && !handle_is_lock_in_order(g->handle)) {
        reply_err(&g->r, EIO); /* lost while it waited */
    } else if (err) {
        reply_err(&g->r, err);
    } else if (request_is_open(&g->r)) {
        answer(&g->r, g->inode, g->handle, g->notices, where);
    }
    handle_unref(g->handle);
    core_unref(g->r.core, g->inode);
    free(g);
}

static void on_offset(void *arg, const struct peek *p)
{
    getattr_end(arg, 0, p);
}

static void on_fetched(void *arg, int rc)
{
    struct getattr *g = arg;
    bool is_open = !list_is_empty(&g->inode->handles);
    bool is_shown = (rc == ZNONODE && is_open) || rc == ZNOAUTH;
    int err = g->inode->dead && !is_open ? ESTALE : is_shown ? 0 : errno_from_zk(rc);
    if (!err && needs_offset(g->inode, g->handle)) {
        const struct peek question = { .kind = PEEK_OFFSET,
                                       .thread = g->r.thread,
                                       .st_ino = attr_number(g->inode),
                                       .by_descriptor = g->handle };
        move_peek(g->r.core, question, on_offset, g);
    } else {
        getattr_end(g, err, &nowhere);
    }
}

/* Reads what is missing. Of two reads the second one decides how it ends. */
static void getattr_read(struct getattr *g, bool is_current)
{
    struct core *core = g->r.core;
    struct inode *inode = g->inode;
    if (is_current) {
        if (inode->kind == INODE_FILE && !inode->value &&
            inode->stat.dataLength <= DUE_EAGER_BYTES) {
            fetch_value(core, inode, NULL, NULL);
        }
        fetch_perms(core, inode, on_fetched, g);
    } else if (inode->kind != INODE_DIR) {
        fetch_node(core, inode, on_fetched, g);
    } else {
        if (!inode->perms_known) {
            fetch_perms(core, inode, NULL, NULL);
        }
        fetch_dir(core, inode, on_fetched, g);
    }
}

/* Returns 0, or why there are no attributes. An open file that was deleted still has them, and the way to .zk/session can be
 * looked at even if nothing else can. */
static int getattr_gate(const struct core *core, const struct inode *inode, const struct handle *h)
{
    if (!inode || (inode->dead && list_is_empty(&inode->handles))) {
        return ESTALE;
    }
    int err = inode_is_control(inode) || !inode->parent ? 0 : ops_gate(core);
    return !err && h && !handle_is_lock_in_order(h) ? EIO : err;
}

void ops_getattr(struct request *r, const struct op *op)
{
    struct core *core = r->core;
    struct inode *inode = inode_find(&core->cache.table, op->ino);
    struct handle *h =
        op->has_file && inode && !inode_is_dir(inode) ? handle_from_fh(op->file.fh) : NULL;
    int err = getattr_gate(core, inode, h);
    if (err) {
        reply_err(r, err);
        return;
    }
    /* With a descriptor the kernel asks on behalf of a read or a seek, and only for the size. */
    bool has_perms = op->has_file || inode->perms_known || inode_is_control(inode) ||
                     !core->session.is_connected;
    bool is_current = ops_is_current(core, inode) && !ops_is_lock_uncertain(h);
    bool is_known = inode->dead || (is_current && has_perms);
    if (is_known && !needs_offset(inode, h)) {
        answer(r, inode, h, op->notices, &nowhere);
        return;
    }
    struct getattr *g = request_keep(r, sizeof(*g), REQUEST_READS);
    if (!g) {
        return;
    }
    g->inode = inode_ref(inode);
    g->handle = h ? handle_ref(h) : NULL;
    g->notices = op->notices;
    if (is_known) {
        on_fetched(g, ZOK);
    } else {
        getattr_read(g, is_current);
    }
}
