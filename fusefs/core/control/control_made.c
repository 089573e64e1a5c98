/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/control/control_made.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <fuse_lowlevel.h>

#include "common/list.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/control/control_create.h"
#include "fusefs/core/control/control_deferred.h"
#include "fusefs/core/control/control_resume.h"
#include "fusefs/core/control/control_service.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/reply/reply.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"

/* The kernel sends 256 pages in one request. A write that may touch more of them, because it does not begin
 * at one's start, would arrive in two and become two setData. */
enum { WRITE_BYTES_MAX = 255 * 4096 };

/* Returns what every use of the descriptor fails with; 0: nothing. */
static int handle_errno(const struct handle *h)
{
    return h->writer.sticky_error ? h->writer.sticky_error : handle_is_lost(h) ? ESTALE : 0;
}

/* The offset does not count, since writes move it too. */
static void made_read(struct request *r, struct handle *h, const struct op *op)
{
    int err = handle_errno(h);
    if (err) {
        reply_err(r, err);
        return;
    }
    size_t left = h->value->len - h->made.cursor;
    size_t count = left < op->size ? left : op->size;
    reply_bytes(r, h->value->bytes + h->made.cursor, count);
    h->made.cursor = count > 0 ? h->made.cursor + count : 0; /* after its end it begins again */
}

struct made_write {
    struct request r;
    struct handle *handle; /* referenced */
    struct value *value;   /* counted */
    bool is_in_create;     /* the value goes along with a deferred create */
};

static void write_end(struct made_write *w, int err)
{
    if (!err) {
        control_service_set_value(w->handle->inode, w->value);
    }
    reply_write(&w->r, err, w->value->len);
    handle_unref(w->handle);
    value_unref(w->value);
    free(w);
}

static void write_set(struct made_write *w);

static void on_written(void *arg, int rc)
{
    struct made_write *w = arg;
    if (rc == ZNONODE && control_service_is_lost(w->handle->inode)) {
        write_set(w);
    } else {
        write_end(w, errno_of_inode(rc));
    }
}

static void on_restored(void *arg, int rc)
{
    if (rc == ZOK) {
        write_set(arg);
    } else {
        write_end(arg, rc == ZNODEEXISTS ? ESTALE : errno_of_inode(rc));
    }
}

static void on_session_known(void *arg, const struct zkc_result *result)
{
    bool has_answer = result->rc == ZOK || result->rc == ZNONODE || result->rc == ZNOAUTH;
    on_restored(arg, has_answer ? ZOK : result->rc);
}

static void write_set(struct made_write *w)
{
    struct core *core = w->r.core;
    struct handle *h = w->handle;
    int err = handle_errno(h);
    if (control_service_is_lost(h->inode)) {
        control_service_restore(h->inode, on_restored, w);
    } else if (err) {
        write_end(w, err);
    } else if (h->made.session_id != 0 && !core->session.is_connected) {
        /* A setData that waits for a connection might be sent in a new session, to a successor's znode. */
        zk_request_exists(core, h->node->path, 0, on_session_known, w);
    } else {
        commit_announced(core, h->node, w->value->bytes, (int)w->value->len, &w->r, on_written, w);
    }
}

static void on_created(void *arg, int rc)
{
    struct made_write *w = arg;
    (void)rc; /* the handle knows */
    if (w->is_in_create) {
        write_end(w, control_service_is_lost(w->handle->inode) ? 0 : handle_errno(w->handle));
    } else {
        write_set(w);
    }
}

/* Its first bytes go along with the create, if both fit into one request. */
static void write_deferred(struct made_write *w, struct control_deferred *u)
{
    struct core *core = w->r.core;
    size_t limit =
        core_value_limit(core, w->handle->inode->path); /* which is longer than the znode's */
    if (!u->is_sent && w->value->len + control_create_acl_bytes(core) <= limit) {
        u->first = value_ref(w->value);
        w->is_in_create = true;
    }
    control_deferred_start(u, on_created, w);
}

static void made_write(struct request *r, struct handle *h, const struct op *op)
{
    struct control_deferred *u = control_deferred_find(h);
    int err = control_service_is_lost(h->inode) ? 0 : handle_errno(h);
    if (err && u && !u->is_sent) {
        control_deferred_cancel(h); /* its directory is gone; the close fails too */
        h->writer.sticky_error = err;
    }
    if (err || op->size > handle_limit(h) || op->size > WRITE_BYTES_MAX) {
        reply_err(r, err ? err : EFBIG);
        return;
    }
    struct value *value = value_new(op->bytes, op->size, 0, 0);
    if (!value) {
        reply_err(r, ENOMEM);
        return;
    }
    struct made_write *w = request_keep(r, sizeof(*w), u ? REQUEST_STANDS : REQUEST_CHANGES);
    if (!w) {
        value_unref(value);
        return;
    }
    w->handle = handle_ref(h);
    w->value = value;
    if (u) {
        write_deferred(w, u);
    } else {
        write_set(w);
    }
}

/* close and fsync: each write is in the ensemble already. */
static void made_flush(struct request *r, struct handle *h)
{
    reply_err(r, h->writer.sticky_error);
}

static bool has_other_handle(const struct handle *h)
{
    list_for_each (l, &h->inode->open.handles) {
        if (l != &h->link) {
            return true;
        }
    }
    return false;
}

void control_made_release(struct handle *h)
{
    struct control_deferred *u = control_deferred_find(h);
    if (!has_other_handle(h)) {
        control_service_remove(h->inode);
    }
    if (u) {
        u->is_closed = true; /* it is made, and let go, all the same */
        control_deferred_start(u, NULL, NULL);
    } else if (!h->writer.sticky_error) {
        control_let_go(h->core, inode_ref(h->node), h->made.session_id);
    }
}

static void made_abandon(struct handle *h)
{
    control_deferred_cancel(h);
    control_made_release(h);
}

const struct handle_ops control_made_ops = { .read = made_read,
                                             .write = made_write,
                                             .flush = made_flush,
                                             .release = control_made_release,
                                             .abandon = made_abandon };

static struct handle *open_made(struct core *core, struct inode *made, struct fuse_file_info *fi)
{
    struct handle *h = handle_new(core, made, inode_owner(made), fi->flags, 0);
    h->ops = &control_made_ops;
    h->is_text = true;
    h->poll.seen = made->notify.poll_state = 0; /* what it shows never changes */
    fi->fh = h->fh;
    fi->direct_io = 1;
    fi->nonseekable = 1;
    fi->noflush = 1;
    return h;
}

struct handle *control_made_new(struct core *core, struct inode *maker, const char *name,
                                struct fuse_file_info *fi)
{
    char *path = name_join(maker->path, name);
    struct inode *made = inode_add(&core->cache.table, maker, path, INODE_CONTROL_MADE);
    free(path);
    return open_made(core, made, fi);
}

/* take_line: what h reads. */
static void hold(struct handle *h, struct inode *take_node, int64_t session_id,
                 struct value *take_line)
{
    core_unref(h->core, h->node);
    h->node = take_node;
    dirty_note(&h->dirty);
    h->made.session_id = session_id;
    h->value = take_line;
}

bool control_made_bear(struct handle *h, struct inode *take_node)
{
    int64_t session_id = control_session(h->inode->parent->kind, take_node);
    const char *name = inode_name(take_node);
    size_t len = strlen(name);
    struct value *line = value_alloc(len + 1);
    if (!line) {
        control_let_go(h->core, take_node, session_id);
        return false;
    }
    memcpy(line->bytes, name, len);
    line->bytes[len] = '\n';
    hold(h, take_node, session_id, line);
    control_service_add(h->core, h->inode);
    return true;
}

static const struct handle *first_holder(const struct inode *made)
{
    const struct handle *h = list_is_empty(&made->open.handles)
                                 ? NULL
                                 : list_entry(made->open.handles.next, struct handle, link);
    return h && !h->writer.sticky_error ? h : NULL;
}

struct inode *control_made_node(const struct inode *made)
{
    const struct handle *h = first_holder(made);
    return h ? h->node : NULL;
}

void control_made_reopen(struct request *r, const struct op *op, struct inode *made)
{
    const struct handle *first = first_holder(made);
    struct fuse_file_info fi = op->file;
    struct handle *h = NULL;
    if (first && first->node->made.holders > 0) {
        first->node->made.holders++;
        h = open_made(r->core, made, &fi);
        hold(h, inode_ref(first->node), first->made.session_id, value_ref(first->value));
    }
    reply_with_handle(r, h, &fi);
}
