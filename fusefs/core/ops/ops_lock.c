/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#include "common/log.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/lock/lock.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/reply/precheck.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/tree/inode.h"

/* Whether it is a znode, or stands for one. */
static bool can_be_locked(const struct handle *h)
{
    enum inode_kind kind = h->inode->kind;
    return kind == INODE_CONTROL_LOCK || kind == INODE_CONTROL_DATA ||
           !(inode_is_control(h->inode) || memfile_is(h->inode));
}

static void acquire(struct request *r, const struct lock_spec *spec)
{
    int err = precheck_write(r->core);
    if (!can_be_locked(spec->handle)) {
        err = ENOLCK;
    } else if (handle_lock_state(spec->handle) == HANDLE_LOCK_LOST) {
        err = EIO;
    }
    if (err) {
        reply_err(r, err);
    } else {
        lock_acquire(r, spec);
    }
}

/* ZooKeeper has locks of a znode, not of some of its bytes. */
static bool is_whole_file(const struct flock *range)
{
    return range->l_start == 0 && range->l_len == 0;
}

/* Programs say of it that the file is locked, or nothing. Logged once: they try again and again. */
static void refuse_range(struct request *r, const struct handle *h)
{
    struct core *core = r->core;
    if (!core->locks->has_refused_range) {
        action_log(core, LOG_INFO, "lock",
                   "refused path=%s: a file can be locked as a whole, not some of its bytes; "
                   "SQLite takes ?vfs=unix-dotfile",
                   h->inode->path);
    }
    core->locks->has_refused_range = true;
    reply_err(r, ENOLCK);
}

static struct lock_spec posix_spec(const struct request *r, const struct op *op)
{
    return (struct lock_spec){ .handle = handle_from_fh(r->core, op->file.fh),
                               .owner = op->file.lock_owner,
                               .pid = op->range.l_pid,
                               .mode = op->range.l_type == F_RDLCK ? LOCK_SHARED : LOCK_EXCLUSIVE,
                               .blocks = op->flags };
}

void ops_getlk(struct request *r, const struct op *op)
{
    const struct lock_spec spec = posix_spec(r, op);
    if (!is_whole_file(&op->range)) {
        refuse_range(r, spec.handle);
    } else if (!can_be_locked(spec.handle)) {
        reply_err(r, ENOLCK);
    } else {
        lock_query(r, &spec);
    }
}

void ops_setlk(struct request *r, const struct op *op)
{
    const struct lock_spec spec = posix_spec(r, op);
    bool is_whole = is_whole_file(&op->range);
    if (op->range.l_type == F_UNLCK && is_whole) {
        lock_release(r, &spec);
    } else if (op->range.l_type == F_UNLCK) {
        /* Part of a lock cannot be given back; of none, everything can. */
        reply_err(r, lock_find_held(&spec) ? ENOLCK : 0);
    } else if (is_whole) {
        acquire(r, &spec);
    } else {
        refuse_range(r, spec.handle);
    }
}

void ops_flock(struct request *r, const struct op *op)
{
    const struct lock_spec spec = { .handle = handle_from_fh(r->core, op->file.fh),
                                    .owner = op->file.lock_owner,
                                    .is_flock = true,
                                    .pid = op->thread,
                                    .mode = op->flags & LOCK_SH ? LOCK_SHARED : LOCK_EXCLUSIVE,
                                    .blocks = !(op->flags & LOCK_NB) };
    if (op->flags & LOCK_UN) {
        lock_release(r, &spec);
    } else {
        acquire(r, &spec);
    }
}
