/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/control/control_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <fuse_lowlevel.h>

#include "common/buf.h"
#include "client/base/acl_text.h"
#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "fusefs/core/actions.h"
#include "fusefs/core/base/update_list.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/control/control.h"
#include "fusefs/core/control/control_made.h"
#include "fusefs/core/control/control_update.h"
#include "fusefs/core/core.h"
#include "fusefs/core/events.h"
#include "fusefs/core/file/commit_acl.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/posix.h"
#include "fusefs/core/notify/poll.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/reply/precheck.h"
#include "fusefs/core/reply/reply.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

/* Creates a handle for a control file whose contents are this text, and replies to the OPEN
 * request. */
static void reply_text(struct request *r, struct inode *inode, const struct handle_ops *ops,
                       const void *text, size_t len, struct fuse_file_info fi)
{
    struct value *value = value_new(text, len, 0, 0);
    if (!value) {
        reply_err(r, ENOMEM);
        return;
    }
    bool is_lock = inode->kind == INODE_CONTROL_LOCK;
    struct handle *h =
        handle_new(r->core, inode, is_lock ? inode_owner(inode) : inode, fi.flags, r->thread);
    h->value = value;
    h->is_text = true;
    h->ops = ops;
    h->opener.uid = r->uid;
    h->opener.gid = r->gid;
    bool starts_empty = (fi.flags & O_TRUNC) || inode->kind == INODE_CONTROL_UPDATE;
    if (h->is_writable && !is_lock && starts_empty) {
        (void)handle_truncate(h, 0);
    }
    poll_mark_seen(h);
    inode->open->poll_state = h->reader.seen;
    fi.direct_io = 1;
    /* The lock file always needs FLUSH, because a close releases the process's fcntl locks. */
    fi.noflush = !open_is_for_writing(&fi) && !is_lock;
    reply_with_handle(r, h, &fi);
}

/* ---- stat, session, stats -------------------------------------------------------------------- */

struct text_read {
    struct request r;
    struct handle *handle; /* referenced */
    size_t size;
    off_t offset;
};

static void on_printed(struct core *core, const struct action *m, int err)
{
    struct text_read *t = m->arg;
    struct value *value = value_new(m->text, m->number, 0, 0);
    (void)core;
    (void)err; /* ACTION_PRINT never fails */
    if (!value) {
        reply_err(&t->r, ENOMEM);
    } else {
        value_unref(t->handle->value);
        t->handle->value = value;
    }
    if (request_is_open(&t->r)) {
        reply_with_data(&t->r, t->handle, t->size, t->offset);
    }
    handle_unref(t->handle);
    free(t);
}

static void text_read(struct request *r, struct handle *h, const struct op *op)
{
    if (op->offset != 0 && !h->is_fresh) {
        reply_with_data(r, h, op->size, op->offset);
        return;
    }
    struct text_read *t = request_keep(r, sizeof(*t), REQUEST_READS);
    if (!t) {
        return;
    }
    t->handle = handle_ref(h);
    t->size = op->size;
    t->offset = op->offset;
    /* Record the current state as the state that the reader has seen. Doing so before the text is
     * generated ensures that poll(2) reports any change in the meantime. */
    poll_mark_seen(h);
    action_add(r->core, &(struct action){ .kind = ACTION_PRINT,
                                          .more = control_report(r->core, h->inode),
                                          .report = REPORT_ALWAYS,
                                          .done = on_printed,
                                          .arg = t });
}

static const struct handle_ops text_ops = { .read = text_read };

/* ---- acl ------------------------------------------------------------------------------------- */

struct acl_flush {
    struct request r;
    struct handle *handle; /* referenced */
};

static void on_acl_committed(void *arg, int err)
{
    struct acl_flush *f = arg;
    if (err) {
        draft_on_refused(&f->handle->draft);
        commit_note_failure(f->handle, failure_from_errno(err));
    }
    /* The znode's mode can depend on its ACL, so the kernel must fetch the attributes again. */
    action_inval_attr(f->r.core, inode_owner(f->handle->inode)->ino);
    reply_err(&f->r, err);
    handle_unref(f->handle);
    free(f);
}

/* Parses the contents of the open .zk/acl file into *out. Returns 0, ENOMEM or EINVAL. */
static int parse_written(struct core *core, const struct handle *h, struct ACL_vector *out)
{
    struct buf text = BUF_EMPTY;
    size_t old_len = h->draft.base == DRAFT_APPENDS && h->value ? h->value->len : 0;
    if (!buf_try_reserve(&text, old_len + h->draft.len)) {
        return ENOMEM;
    }
    if (old_len > 0) {
        buf_append(&text, h->value->bytes, old_len);
    }
    buf_append(&text, h->draft.data, h->draft.len);
    int err = commit_acl_parse(core, h->inode->path, (const char *)buf_head(&text),
                               buf_readable(&text), out);
    buf_fini(&text);
    return err;
}

static void acl_flush(struct request *r, struct handle *h)
{
    /* An empty file is ignored, because a shell closes a duplicate descriptor between truncating
     * the file and writing to it. */
    bool has_text = h->draft.is_dirty && !draft_is_emptied(&h->draft) && !h->draft.error;
    struct ACL_vector acl = { 0, NULL };
    int err = has_text ? parse_written(r->core, h, &acl) : h->draft.error;
    if (!has_text || err) {
        commit_note_failure(h, handle_explain(h, err));
        reply_err(r, err);
        return;
    }
    struct acl_flush *f = request_keep(r, sizeof(*f), REQUEST_CHANGES);
    if (f) {
        draft_on_sent(&h->draft);
        f->handle = handle_ref(h);
        commit_acl(f->r.core, inode_owner(h->inode), &acl, true, &f->r, on_acl_committed, f);
    }
    acl_free(&acl);
}

static void acl_release(struct handle *h)
{
    if (h->draft.is_dirty && h->commit.failure == EINVAL) {
        /* Count the discarded write, but do not log it. The rejection of a malformed ACL, or of an
         * ACL with a masked digest, has already been logged. */
        h->core->stats.saves_dropped++;
    } else if (h->draft.is_dirty && h->commit.failure) {
        commit_log_failed_save(h->core, h->inode, commit_last_failure(h));
    }
    handle_drop_draft(h);
}

static const struct handle_ops acl_ops = { .flush = acl_flush, .release = acl_release };

/* ---- lock ------------------------------------------------------------------------------------ */

static void lock_write(struct request *r, struct handle *h, const struct op *op)
{
    (void)op;
    reply_err(r, handle_is_lock_in_order(h) ? EPERM : EIO);
}

/* The file .zk/lock is always empty, and programs lock it in order to lock its directory. It can be
 * opened for writing because an exclusive fcntl lock requires that, but every write fails. */
static const struct handle_ops lock_ops = { .write = lock_write };

const struct handle_ops *control_file_ops(enum inode_kind kind)
{
    switch (kind) {
    case INODE_CONTROL_ACL:
        return &acl_ops;
    case INODE_CONTROL_LOCK:
        return &lock_ops;
    case INODE_CONTROL_UPDATE:
        return &control_update_ops;
    case INODE_CONTROL_STAT:
    case INODE_CONTROL_SESSION:
    case INODE_CONTROL_STATS:
        return &text_ops;
    default:
        return NULL;
    }
}

/* ---- open ------------------------------------------------------------------------------------ */

struct text_open {
    struct request r;
    struct inode *inode; /* referenced */
    struct fuse_file_info fi;
};

static void text_open_end(struct text_open *o, int err, const struct handle_ops *ops,
                          const void *text, size_t len)
{
    if (err) {
        reply_err(&o->r, err);
    } else if (request_is_open(&o->r)) {
        reply_text(&o->r, o->inode, ops, text, len, o->fi);
    }
    core_unref(o->r.core, o->inode);
    free(o);
}

static void on_stat_known(void *arg, int rc)
{
    text_open_end(arg, errno_of_inode(rc), &text_ops, NULL, 0);
}

static void on_acl_read(void *arg, const struct zkc_result *result)
{
    struct text_open *o = arg;
    struct buf text = BUF_EMPTY;
    fetch_learn_acl(o->r.core, inode_owner(o->inode), result);
    int err = result->rc == ZOK ? -posix_print_acl(o->r.core, result->acl, &text)
                                : errno_of_inode(result->rc);
    text_open_end(o, err, &acl_ops, buf_head(&text), buf_readable(&text));
    buf_fini(&text);
}

static void open_asking(struct request *r, const struct op *op, struct inode *inode)
{
    struct text_open *o = request_keep(r, sizeof(*o), REQUEST_READS);
    if (!o) {
        return;
    }
    o->inode = inode_ref(inode);
    o->fi = op->file;
    if (inode->kind == INODE_CONTROL_ACL) {
        unsigned flags = r->core->session.is_cached ? ZKC_CACHED : 0;
        zk_request_get_acl(r->core, inode_owner(inode)->path, flags, on_acl_read, o);
    } else {
        fetch_node(r->core, inode_owner(inode), on_stat_known, o);
    }
}

static int open_gate(const struct core *core, const struct inode *inode,
                     const struct fuse_file_info *fi)
{
    if (!open_is_for_writing(fi) || inode->kind == INODE_CONTROL_LOCK) {
        return 0;
    }
    bool is_writable = inode->kind == INODE_CONTROL_ACL || inode->kind == INODE_CONTROL_UPDATE;
    return is_writable ? precheck_open_write(core) : EACCES;
}

void control_open(struct request *r, const struct op *op, struct inode *inode)
{
    if (inode->kind == INODE_CONTROL_MADE) {
        control_made_reopen(r, op, inode);
        return;
    }
    int err = open_gate(r->core, inode, &op->file);
    bool has_old_stat = inode->kind == INODE_CONTROL_STAT &&
                        !cache_is_watched(inode_owner(inode)) && r->core->session.is_connected;
    if (err) {
        reply_err(r, err);
    } else if (inode->kind == INODE_CONTROL_ACL || has_old_stat) {
        open_asking(r, op, inode);
    } else if (inode->kind == INODE_CONTROL_UPDATE) {
        reply_text(r, inode, &control_update_ops, UPDATE_LIST_HEADER, strlen(UPDATE_LIST_HEADER),
                   op->file);
    } else {
        reply_text(r, inode, inode->kind == INODE_CONTROL_LOCK ? &lock_ops : &text_ops, NULL, 0,
                   op->file);
    }
}
