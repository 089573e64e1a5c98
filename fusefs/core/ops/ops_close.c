/* SPDX-License-Identifier: Apache-2.0 */
/* FLUSH, FSYNC and RELEASE. The opener's close stores (opener.h), and so does fsync. RELEASE stores the rest, but cannot report
 * an error. */
#include <fuse_lowlevel.h>

#include "fusefs/core/core.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/file/opener.h"
#include "fusefs/core/lock/lock.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/ops/create_barrier.h"
#include "fusefs/core/ops/deferred_op.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/step/request.h"

/* Identifies the closing process. False: the operation is deferred until /proc has been queried. */
static bool knows_closer(struct request *r, struct handle *h, const struct op *op, enum closer *out)
{
    const struct proc_query query = { .kind = PROC_QUERY_IS_SAME_PROCESS,
                                      .opener = h->opener.thread };
    int64_t is_same = PROC_QUERY_UNKNOWN;
    *out = opener_note_close(&h->opener, op->thread, op->file.lock_owner);
    if (*out != CLOSER_UNKNOWN || !h->opener.is_written || !op->thread || !h->opener.thread) {
        return true;
    }
    if (!deferred_op_query(r, op, query, &is_same)) {
        return false;
    }
    *out = is_same == PROC_QUERY_UNKNOWN ? CLOSER_UNKNOWN
           : is_same                     ? CLOSER_IS_OPENER
                                         : CLOSER_IS_OTHER;
    return true;
}

/* An append is complete by itself, and a change under a lock must be stored before the lock is released. */
static bool does_any_close_store(struct handle *h, uint64_t owner)
{
    bool unlocks = lock_find_held(&(struct lock_spec){ .handle = h, .owner = owner });
    return unlocks ||
           (h->opener.is_written && (h->writer.mode == WRITE_APPEND || handle_is_locked(h)));
}

/* A writer that is not the opener stores nothing, but its exit status may be the only one that is checked, as in dash's
 * `cat > f`. So its close verifies that a server, the znode and the permission exist. If not, the file is never stored. */
static void close_without_storing(struct request *r, struct handle *h, const struct op *op)
{
    bool is_new = memfile_is_new(h->inode);
    struct inode *node = is_new ? h->inode->parent : h->node;
    bool has_written = (is_new || writer_is_dirty(&h->writer)) &&
                       opener_may_have_written(&h->opener, op->file.lock_owner);
    int rc = ZOK;
    if (has_written && !handle_store_errno(h)) {
        if (!deferred_op_query_acl(r, op, node, &rc)) {
            return;
        }
        h->writer.sticky_error =
            ops_acl_errno(r->core, node, is_new ? ZOO_PERM_CREATE : ZOO_PERM_WRITE, rc);
    }
    h->writer.sticky_error = handle_store_errno(h);
    reply_err(r, h->writer.sticky_error);
}

static void flush_file(struct request *r, struct handle *h, const struct op *op)
{
    uint64_t owner = op->file.lock_owner;
    bool stores = does_any_close_store(h, owner);
    enum closer closer = CLOSER_UNKNOWN;
    if (!stores && !knows_closer(r, h, op, &closer)) {
        return;
    }
    if (!stores && !opener_close_stores(&h->opener, closer, owner)) {
        close_without_storing(r, h, op);
    } else if (!create_barrier_defers_close(r, op, h->inode)) {
        writer_step(&h->writer, WRITE_ON_CLOSED);
        commit_handle(r, h); /* sent before the lock is released */
        lock_drop_owner(h, owner);
    }
}

void ops_flush(struct request *r, const struct op *op)
{
    struct handle *h = handle_from_fh(r->core, op->file.fh);
    if (op->file.fh == HANDLE_HELPER_FH) {
        reply_err(r, 0);
    } else if (h->ops && h->ops->flush) {
        h->ops->flush(r, h);
    } else {
        flush_file(r, h, op);
    }
}

void ops_fsync(struct request *r, const struct op *op)
{
    struct handle *h = handle_from_fh(r->core, op->file.fh);
    (h->ops && h->ops->flush ? h->ops->flush : commit_handle)(r, h);
}

static void store_rest(struct handle *h)
{
    if (h->ops && h->ops->release) {
        h->ops->release(h);
    } else if (h->is_writable && memfile_is_new(h->inode)) {
        deferred_create_complete(h->core, h->inode, NULL, NULL);
    } else {
        commit_release(h);
    }
}

void ops_store_closed(struct core *core)
{
    list_for_each (i, &core->cache.table.all) {
        list_for_each (l, &list_entry(i, struct inode, all)->open.handles) {
            struct handle *h = list_entry(l, struct handle, link);
            if (h->opener.has_writer_closed) {
                store_rest(h);
            }
        }
    }
}

void ops_release(struct request *r, const struct op *op)
{
    if (op->file.fh != HANDLE_HELPER_FH) {
        struct handle *h = handle_from_fh(r->core, op->file.fh);
        store_rest(h);
        lock_drop_handle(h);
        handle_release(h);
    }
    reply_err(r, 0);
}
