/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "fusefs/core/base/name.h"
#include "fusefs/core/control/control.h"
#include "fusefs/core/control/control_made.h"
#include "fusefs/core/control/data_file.h"
#include "fusefs/core/core.h"
#include "fusefs/core/events.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/ops/deferred_op.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/reply/precheck.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/tree/inode.h"

/* Returns the directory in which the operation creates or removes op->name. If the change is not
 * allowed, it replies with an error and returns NULL. control_err is the errno to use if the name
 * is that of the control directory. */
static struct inode *begin_change(struct request *r, const struct op *op, int control_err)
{
    struct inode *dir = ops_find(r, op->ino, precheck_write(r->core));
    if (!dir) {
        return NULL;
    }
    int err = inode_is_control(dir)                     ? EPERM
              : control_is_name(r->core, dir, op->name) ? control_err
                                                        : name_check(op->name);
    if (err) {
        reply_err(r, err);
        return NULL;
    }
    return dir;
}

void ops_mkdir(struct request *r, const struct op *op)
{
    struct inode *dir = begin_change(r, op, EEXIST);
    if (dir) {
        make_node(r, op, dir, INODE_DIR, true);
    }
}

static void make_file(struct request *r, const struct op *op, struct inode *dir, bool is_exclusive)
{
    if (data_file_is_name(r->core, dir, op->name)) {
        data_file_create(r, op, dir);
    } else if (ops_matches_dirs(r->core, dir, op->name)) {
        reply_err(r, EISDIR);
    } else if (!ops_memfile_create(r, op, dir)) {
        make_node(r, op, dir, INODE_FILE, is_exclusive);
    }
}

/* Creates a symbolic link, FIFO, socket or device node. The znode is always created at once, even
 * if the name matches the mount option scratch=. */
static void make_special(struct request *r, const struct op *op)
{
    if (!r->core->options->posix) {
        reply_err(r, EPERM);
        return;
    }
    struct inode *dir = begin_change(r, op, EEXIST);
    if (dir &&
        (data_file_is_name(r->core, dir, op->name) || ops_matches_dirs(r->core, dir, op->name))) {
        reply_err(r, EPERM);
    } else if (dir) {
        make_node(r, op, dir, INODE_FILE, true);
    }
}

void ops_symlink(struct request *r, const struct op *op)
{
    make_special(r, op);
}

void ops_mknod(struct request *r, const struct op *op)
{
    if (!S_ISREG(op->flags)) {
        make_special(r, op);
        return;
    }
    struct inode *dir = begin_change(r, op, EEXIST);
    if (dir) {
        make_file(r, op, dir, true);
    }
}

/* An error from reading the parent's ACL is ignored. The znode is then created at once, and that
 * request reports its own error. */
static void make_in_control(struct request *r, const struct op *op, struct inode *maker)
{
    struct inode *parent = inode_owner(maker);
    int flags = create_acl_open_flags(r->core, parent, op);
    int rc = ZOK;
    if (parent->perms_known || !deferred_create_depends_on_acl(r->core, parent, flags) ||
        deferred_op_query_acl(r, op, parent, &rc)) {
        control_make(r, op, maker);
    }
}

void ops_create(struct request *r, const struct op *op)
{
    if (r->core->session.refuses_metadata) {
        /* Fail the open now. Otherwise the znode's creation would be deferred and would fail only
         * at close, and shells ignore errors from close. */
        reply_err(r, EINVAL);
        return;
    }
    struct inode *maker = inode_find(&r->core->cache.table, op->ino);
    if (maker && !maker->dead && inode_is_maker(maker)) {
        make_in_control(r, op, maker);
        return;
    }
    struct inode *dir = begin_change(r, op, EISDIR);
    if (dir) {
        make_file(r, op, dir, op->file.flags & O_EXCL);
    }
}

void ops_unlink(struct request *r, const struct op *op)
{
    struct inode_table *t = &r->core->cache.table;
    struct inode *dir = begin_change(r, op, EPERM);
    struct inode *inode = dir ? inode_find_child(t, dir, op->name) : NULL;
    if (inode && memfile_is(inode)) {
        inode->kernel.entry = ENTRY_UNLINKED;
        inode_kill(t, inode);
        inode_reap(t, inode);
        reply_err(r, 0);
    } else if (dir && data_file_is_name(r->core, dir, op->name)) {
        data_file_unlink(r, dir);
    } else if (dir) {
        delete_node(r, op, dir, EISDIR);
    }
}

void ops_rmdir(struct request *r, const struct op *op)
{
    struct inode *dir = begin_change(r, op, EPERM);
    if (dir) {
        delete_node(r, op, dir, ENOTEMPTY);
    }
}
