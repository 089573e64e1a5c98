/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the attribute user.zk.data, which holds the data of a directory's znode. A directory
 * with null data does not have the attribute. */
#include <errno.h>
#include <linux/limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "common/buf.h"
#include "common/log.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/events.h"
#include "fusefs/core/file/access.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/ops/deferred_op.h"
#include "fusefs/core/ops/xattr.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/watch_state.h"

static bool is_current(const struct core *core, const struct inode *dir)
{
    return dir->stat_known && !inode_local(dir)->closing &&
           (watch_has_data(dir->watch) || !core->session.is_connected);
}

/* Makes sure that the directory's data is cached. Returns false if the operation has been deferred
 * for a read. Otherwise it returns true and sets *err. If *err is 0, dir->value holds the data, or
 * is NULL for null data. */
static bool load(struct request *r, const struct op *op, struct inode *dir, int *err)
{
    int rc = ZOK;
    bool is_cached = is_current(r->core, dir) && (dir->value || dir->dir.has_null_data);
    if (!is_cached && !deferred_op_query_value(r, op, dir, &rc)) {
        return false;
    }
    *err = rc != ZOK ? errno_of_inode(rc) : dir->value || dir->dir.has_null_data ? 0 : EAGAIN;
    return true;
}

bool xattr_data_exists(struct request *r, const struct op *op, struct inode *dir, bool *exists)
{
    int err = 0;
    if (!(is_current(r->core, dir) && dir->stat.dataLength > 0) && !load(r, op, dir, &err)) {
        return false;
    }
    /* If the data could not be read, list the attribute anyway. A later getxattr then reports the
     * error. */
    *exists = err || !dir->dir.has_null_data;
    return true;
}

/* Returns true if the caller has the wanted access to the directory's data. Otherwise it replies
 * with an error and returns false. */
static bool is_allowed(struct request *r, const struct inode *dir, unsigned wanted)
{
    int err = access_check_data(r, dir, wanted);
    if (err) {
        reply_err(r, err);
    }
    return !err;
}

void xattr_data_get(struct request *r, const struct op *op, struct inode *dir)
{
    int err = 0;
    if (!load(r, op, dir, &err) || !is_allowed(r, dir, S_IROTH)) {
        return;
    }
    const struct value *v = dir->value;
    if (!err && v && v->len > XATTR_SIZE_MAX) {
        action_log(r->core, LOG_WARN, "xattr",
                   "cannot read user.zk.data path=%s: %zu bytes exceed the kernel's limit for an "
                   "attribute; copy it with -o dir_data=",
                   dir->path, v->len);
        err = E2BIG;
    }
    struct buf text = BUF_EMPTY;
    if (!err && v) {
        buf_append(&text, v->bytes, v->len);
    }
    xattr_reply(r, err ? err : v ? 0 : ENODATA, &text, op->size);
}

struct data_write {
    struct request r;
    struct inode *dir; /* holds a reference */
};

static void on_set(void *arg, int rc)
{
    struct data_write *w = arg;
    if (rc != ZOK) { /* log the failure, because cp -a and mv do not report it */
        action_log_failure(w->r.core, LOG_WARN, "xattr", failure_from_zk(rc),
                           "cannot set user.zk.data path=%s", w->dir->path);
    }
    reply_err(&w->r, errno_of_inode(rc));
    core_unref(w->r.core, w->dir);
    free(w);
}

void xattr_data_set(struct request *r, const struct op *op, struct inode *dir)
{
    int err = 0;
    if (!load(r, op, dir, &err) || !is_allowed(r, dir, S_IWOTH)) {
        return;
    }
    const struct value *v = err ? NULL : dir->value;
    const char *bytes = op->size > 0 ? op->bytes : "";
    if (!err && (op->flags & (v ? XATTR_CREATE : XATTR_REPLACE))) {
        reply_err(r, v ? EEXIST : ENODATA);
    } else if (v && v->len == op->size && memcmp(v->bytes, bytes, v->len) == 0) {
        /* Skip writing unchanged data, so that a repeated restore triggers no watch. */
        reply_err(r, 0);
    } else if (xattr_acl_refuses_data(r, dir)) {
        reply_err(r, EACCES);
    } else {
        struct data_write *w = request_keep(r, sizeof(*w), REQUEST_CHANGES);
        if (w) {
            w->dir = inode_ref(dir);
            commit_announced(w->r.core, dir, bytes, (int)op->size, &w->r, on_set, w);
        }
    }
}
