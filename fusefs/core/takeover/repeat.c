/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>

#include "fusefs/core/control/control_resume.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/takeover/takeover.h"

/* The outcome is unknown, as after a connection loss that a read cannot resolve. */
static void fail(struct request *r, const struct op *op)
{
    struct inode *inode = inode_find(&r->core->cache.table, op->ino);
    if (inode && op->kind == OP_CREATE) {
        control_resume_forsake(r->core, inode, op->name);
    }
    action_log(r->core, LOG_INFO, "takeover",
               "a change was in flight when the daemon ended, and fails with EIO path=%s%s%s",
               inode ? inode->path : "?", op->name ? " name=" : "", op->name ? op->name : "");
    reply_err(r, EIO);
}

/* The handle of a file knows what has been sent, and has resumed it (commit_resume). */
void takeover_repeat(struct request *r, const struct op *op)
{
    bool stores = op->kind == OP_WRITE || op->kind == OP_FLUSH || op->kind == OP_FSYNC;
    if (stores && !handle_from_fh(r->core, op->file.fh)->ops) {
        ops_run(r, op);
    } else {
        fail(r, op);
    }
}
