/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/ops/ops.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "fusefs/cache/attr.h"
#include "fusefs/cache/commit.h"
#include "fusefs/cache/fetch.h"
#include "fusefs/cache/handle.h"
#include "fusefs/cache/scratch.h"
#include "fusefs/core/times.h"
#include "fusefs/ops/ops_helper.h"
#include "fusefs/ops/write_check.h"
#include "fusefs/request.h"
#include "fusefs/zkc/errno_map.h"

static struct value *edit_truncate(const struct value *now, int64_t param)
{
    size_t len = (size_t)param;
    size_t kept = now->len < len ? now->len : len;
    struct value *v = value_alloc(len);
    if (v) {
        memcpy(v->bytes, now->bytes, kept);
        memset(v->bytes + kept, 0, len - kept);
    }
    return v;
}

/* The same bytes: watchers everywhere wake up. */
static struct value *edit_touch(const struct value *now, int64_t param)
{
    (void)param;
    return value_new(now->bytes, now->len, 0, 0);
}

/* What was set is told with attributes that the kernel always takes over, and shows to nobody: so a reader who
 * still has the old version, if there is one, decides the size. */
static void reply_set(struct fusefs *fs, fuse_req_t req, struct inode *inode,
                      const struct handle *h)
{
    struct stat attr;
    fs_lock(fs);
    const struct handle *seen_by = handle_find(inode, handle_is_behind);
    seen_by = seen_by ? seen_by : h ? h : handle_find_changed(inode, fuse_req_ctx(req)->pid);
    attr_fill(fs, inode, seen_by, &attr);
    double timeout = attr_timeout(inode);
    fs_unlock(fs);
    fuse_reply_attr(req, &attr, timeout);
}

struct setattr {
    struct request r;
    struct inode *inode;   /* referenced */
    struct handle *handle; /* referenced; NULL: it is not done through one */
    struct stat attr;
    int to_set;
};

/* ---- times ----------------------------------------------------------------------------------------------------- */

/* A time that is meant to be the present, as programs set it that keep a lock file alive, is told to all: by a
 * setData of the same bytes, unless the znode's own time says it already. */
enum { PRESENT_MS = 2000, TOLD_MS = 1000 };

static bool is_mtime_given(int to_set)
{
    return (to_set & FUSE_SET_ATTR_MTIME) && !(to_set & FUSE_SET_ATTR_MTIME_NOW);
}

/* The lock is held. */
static bool must_tell(const struct inode *inode, const struct stat *attr, int to_set)
{
    if (!is_mtime_given(to_set)) {
        return to_set & FUSE_SET_ATTR_MTIME_NOW;
    }
    int64_t ms = times_to_ms(&attr->st_mtim);
    return llabs(ms - clock_wall_ms()) <= PRESENT_MS && llabs(ms - inode->stat.mtime) > TOLD_MS;
}

/* What was given is shown from now on; 0 or an errno. */
static int set_times(struct fusefs *fs, struct inode *inode, const struct stat *attr, int to_set)
{
    bool has_atime = (to_set & FUSE_SET_ATTR_ATIME) && !(to_set & FUSE_SET_ATTR_MTIME_NOW);
    bool has_mtime = is_mtime_given(to_set);
    if (!(has_atime || has_mtime) || inode_is_control(inode)) {
        return 0;
    }
    fs_lock(fs);
    bool is_kept = times_set(&fs->cache.table, inode, has_atime ? &attr->st_atim : NULL,
                             has_mtime ? &attr->st_mtim : NULL, clock_wall_ms());
    fs_unlock(fs);
    return is_kept ? 0 : ENOSPC;
}

/* What has been written and is not in ZooKeeper yet would end the time that is set after it. */
static bool is_uncommitted(const struct handle *h)
{
    return h->is_dirty && !h->only_truncated;
}

/* ---- one request ------------------------------------------------------------------------------------------------- */

static void setattr_end(struct setattr *s, int err)
{
    struct fusefs *fs = s->r.fs;
    err = err ? err : request_may_change(&s->r) ? 0 : EINTR;
    err = err ? err : set_times(fs, s->inode, &s->attr, s->to_set);
    if (request_claim(&s->r)) {
        if (err) {
            fuse_reply_err(s->r.req, err);
        } else {
            reply_set(fs, s->r.req, s->inode, s->handle);
        }
    }
    fs_lock(fs);
    if (s->handle) {
        handle_unref(&fs->cache, s->handle);
    }
    inode_unref(&fs->cache.table, s->inode);
    fs_unlock(fs);
    free(s);
}

static void on_setattr_done(void *arg, int rc)
{
    struct setattr *s = arg;
    /* Copies set the time of what is new as well. If nobody may write it, only this mount knows of that. */
    bool is_time = is_mtime_given(s->to_set) && !(s->to_set & FUSE_SET_ATTR_SIZE);
    int err = rc == ZNONODE ? ESTALE : errno_from_zk(rc);
    setattr_end(s, rc == ZNOAUTH && is_time ? 0 : err);
}

/* Truncation of what is open for write only changes the handle's buffer. */
static int truncate_handle(struct fusefs *fs, struct handle *h, off_t size, bool *must_load)
{
    int err = 0;
    fs_lock(fs);
    if ((size_t)size > handle_limit(fs, h)) {
        err = EFBIG;
    } else {
        err = size == 0 ? 0 : handle_make_whole(h);
        *must_load = err == HANDLE_NOT_LOADED;
        err = *must_load ? 0 : err ? err : handle_truncate(h, (size_t)size);
    }
    fs_unlock(fs);
    return err;
}

static void on_truncate_loaded(void *arg, int rc)
{
    struct setattr *s = arg;
    struct fusefs *fs = s->r.fs;
    struct handle *h = s->handle;
    rc = rc == ZOK && !request_may_change(&s->r) ? ZKC_WITHDRAWN : rc;
    fs_lock(fs);
    if (rc == ZOK && !h->value && h->node->value) {
        h->value = value_ref(h->node->value);
    }
    if (rc == ZOK) {
        int err = handle_make_whole(h);
        err = err ? err : handle_truncate(h, (size_t)s->attr.st_size);
        rc = err == 0 ? ZOK : err == ENOMEM ? ZKC_NO_MEMORY : ZSYSTEMERROR;
    }
    fs_unlock(fs);
    on_setattr_done(s, rc);
}

/* open(O_TRUNC) may succeed. */
static void on_truncation_checked(void *arg, int rc)
{
    struct setattr *s = arg;
    struct fusefs *fs = s->r.fs;
    int err = write_check_errno(fs, s->handle->node, rc);
    err = err ? err : request_may_change(&s->r) ? 0 : EINTR;
    if (!err) {
        bool must_load = false; /* never to nothing */
        err = truncate_handle(fs, s->handle, 0, &must_load);
    }
    setattr_end(s, err);
}

/* Whatever became of it: whoever closes the file hears that. */
static void on_written_sent(void *arg, int rc)
{
    (void)rc;
    setattr_end(arg, 0);
}

static void on_null_touched(void *arg, int rc)
{
    on_setattr_done(
        arg, rc == ZBADVERSION ? ZOK : rc); /* somebody else has just changed it: that is as good */
}

/* A directory mostly has null data, and is to keep them. */
static void on_dir_read(void *arg, int rc)
{
    struct setattr *s = arg;
    struct fusefs *fs = s->r.fs;
    fs_lock(fs);
    bool is_null = !s->inode->value && s->inode->stat.dataLength == 0;
    int32_t version = s->inode->stat.version;
    fs_unlock(fs);
    if (rc != ZOK) {
        on_setattr_done(s, rc);
    } else if (is_null) {
        commit_value(fs, s->inode, NULL, -1, version, &s->r.errand, on_null_touched, s);
    } else {
        commit_edit(fs, s->inode, edit_touch, 0, &s->r.errand, on_setattr_done, s);
    }
}

static void setattr_start(struct setattr *s, bool must_load)
{
    bool is_truncate = s->to_set & FUSE_SET_ATTR_SIZE;
    struct fusefs *fs = s->r.fs;
    if (must_load) {
        fetch_value(fs, s->handle->node, on_truncate_loaded, s);
        return;
    }
    struct inode *node = s->inode;
    fs_lock(fs);
    bool is_written = !is_truncate && handle_find(node, is_uncommitted);
    bool is_told = is_truncate || must_tell(node, &s->attr, s->to_set);
    fs_unlock(fs);
    if (is_written && s->handle) {
        commit_before(fs, s->handle, &s->r.errand, on_written_sent,
                      s); /* that tells all of the present, too */
        return;
    }
    if (!is_told) {
        setattr_end(s, 0); /* it has been sent meanwhile */
        return;
    }
    if (node->kind == INODE_DIR) {
        fetch_value(fs, node, on_dir_read, s);
        return;
    }
    if (node->kind == INODE_CONTROL_DATA) {
        node = node->parent->parent;
    }
    if (is_truncate && s->attr.st_size == 0) {
        commit_value(fs, node, "", 0, -1, &s->r.errand, on_setattr_done, s);
    } else {
        commit_edit(fs, node, is_truncate ? edit_truncate : edit_touch, (int64_t)s->attr.st_size,
                    &s->r.errand, on_setattr_done, s);
    }
}

/* Whether it can be done without the ensemble: *err says how it ended. */
static bool setattr_at_once(struct fusefs *fs, struct inode *inode, const struct stat *attr,
                            int to_set, struct handle *h, bool *must_load, int *err)
{
    const int unstorable = FUSE_SET_ATTR_MODE | FUSE_SET_ATTR_UID | FUSE_SET_ATTR_GID;
    fs_lock(fs);
    bool is_told = (to_set & FUSE_SET_ATTR_SIZE) || must_tell(inode, attr, to_set);
    bool sets_times = to_set & (FUSE_SET_ATTR_ATIME | FUSE_SET_ATTR_MTIME);
    bool is_written = sets_times && handle_find(inode, is_uncommitted);
    fs_unlock(fs);
    bool explicit_times = is_mtime_given(to_set) && !is_told;
    *err = 0;
    if (inode->kind == INODE_CONTROL_MADE) {
        return true; /* O_TRUNC of what each write replaces anyway */
    }
    if (fs->options.strict && ((to_set & unstorable) || explicit_times)) {
        *err = EPERM;
        return true;
    }
    if (scratch_is(inode)) {
        fs_lock(fs);
        *err = scratch_setattr(fs, inode, attr, to_set);
        fs_unlock(fs);
        *err = *err ? *err : set_times(fs, inode, attr, to_set);
        return true;
    }
    if (inode->kind == INODE_CONTROL_LOCK || (!is_told && inode_is_control(inode))) {
        return true; /* accepted, not kept */
    }
    if (!is_told && !is_written) {
        *err = set_times(fs, inode, attr, to_set);
        return true;
    }
    if (to_set & FUSE_SET_ATTR_SIZE) {
        bool is_text = inode_is_control(inode) && inode->kind != INODE_CONTROL_DATA;
        if (is_text && !(h && h->is_writable)) {
            *err = EACCES;
            return true;
        }
        if (h && h->is_writable) {
            *err = truncate_handle(fs, h, attr->st_size, must_load);
            return *err || !*must_load;
        }
        if ((size_t)attr->st_size > fs_value_limit(fs, inode->path)) {
            *err = EFBIG;
            return true;
        }
        return false;
    }
    /* touch(1) does not change a second time what it has just made. */
    bool is_done = !is_mtime_given(to_set) && h && handle_is_just_made(h, clock_now_ms());
    return is_done || (inode_is_control(inode) && inode->kind != INODE_CONTROL_DATA);
}

/* open(O_TRUNC) is told from truncate(2), which sets the time too. */
static struct handle *handle_to_set(struct fusefs *fs, fuse_req_t req, struct inode *inode,
                                    int to_set, struct fuse_file_info *fi)
{
    bool is_open = (to_set & FUSE_SET_ATTR_SIZE) && !(to_set & FUSE_SET_ATTR_MTIME);
    pid_t thread = fuse_req_ctx(req)->pid;
    struct handle *h = NULL;
    fs_lock(fs);
    if (fi) {
        h = handle_from_fh(fi->fh);
    } else if (is_open) {
        h = handle_find_opened(inode, thread);
    } else if (to_set & FUSE_SET_ATTR_MTIME_NOW) {
        h = handle_find_made(inode, thread);
    }
    if (h) {
        h->changer = thread;
    }
    fs_unlock(fs);
    return h;
}

static void ops_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *attr, int to_set,
                        struct fuse_file_info *fi)
{
    struct fusefs *fs = ops_begin(req, STATS_SETATTR);
    if (helper_is_asking(fs, req)) {
        ops_helper_setattr(fs, req, ino);
        return;
    }
    int err = ops_write_gate(fs);
    struct inode *inode = err ? NULL : ops_get_inode(fs, ino, &err);
    if (!inode) {
        fuse_reply_err(req, err);
        return;
    }
    struct handle *h = handle_to_set(fs, req, inode, to_set, fi);
    bool is_open = h && !fi && (to_set & FUSE_SET_ATTR_SIZE);
    bool can_ask = is_open && !h->is_text && !scratch_is(inode);
    bool must_ask = can_ask && write_check_must_ask(fs, h->node, true);
    bool must_load = false;
    if (!must_ask && setattr_at_once(fs, inode, attr, to_set, h, &must_load, &err)) {
        if (err) {
            fuse_reply_err(req, err);
        } else {
            /* The published size: readers of the old value must not be cut short before the new
             * one is there. */
            reply_set(fs, req, inode, NULL);
        }
        ops_put_inode(fs, inode);
        return;
    }
    struct setattr *s = request_new(req, sizeof(*s));
    if (!s) {
        ops_put_inode(fs, inode);
        return;
    }
    s->inode = inode;
    s->attr = *attr;
    s->to_set = to_set;
    fs_lock(fs);
    h = h || (to_set & FUSE_SET_ATTR_SIZE) ? h : handle_find(inode, is_uncommitted);
    s->handle = h ? handle_ref(h) : NULL;
    fs_unlock(fs);
    request_begin(&s->r, fs, req);
    if (must_ask) {
        fetch_perms(fs, h->node, on_truncation_checked, s);
    } else {
        setattr_start(s, must_load);
    }
}

void ops_setattr_fill(struct fuse_lowlevel_ops *ops)
{
    ops->setattr = ops_setattr;
}
