/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the attribute user.zk.room, which shows how much of a directory's hard quota is left.
 * Programs cannot always read the quota's znodes themselves, because a chroot hides them. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "client/base/errno_map.h"
#include "common/buf.h"
#include "fusefs/core/core.h"
#include "fusefs/core/events.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/ops/xattr.h"
#include "fusefs/core/read/quota.h"
#include "fusefs/core/reply/precheck.h"
#include "fusefs/core/step/denial_log.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/tree/inode.h"

/* After a write has been refused for exceeding a quota, the mount assumes for this long that the
 * servers enforce quotas. A refusal is the only evidence that enforceQuota is set, and a server
 * restart can change that setting. */
enum { ENFORCED_FOR_MS = 60000 };

struct room {
    struct request r;
    size_t size;
};

static void on_room(void *arg, struct quota_room room)
{
    struct room *q = arg;
    const struct core *core = q->r.core;
    struct buf text = BUF_EMPTY;
    if (room.rc == ZOK) {
        int64_t refused_ms = core->denials->quota_ms;
        buf_printf(&text, "%" PRId64 " %" PRId64 " %d", room.count, room.bytes,
                   refused_ms != 0 && core->now.ms < refused_ms + ENFORCED_FOR_MS);
    }
    xattr_reply(&q->r, room.rc == ZNONODE ? ENODATA : errno_from_zk(room.rc), &text, q->size);
    free(q);
}

void xattr_room_get(struct request *r, const struct op *op)
{
    const struct inode *dir = ops_find(r, op->ino, precheck_read(r->core));
    if (!dir) {
        return;
    }
    if (dir->kind != INODE_DIR) {
        reply_err(r, ENODATA);
        return;
    }
    struct room *q = request_keep(r, sizeof(*q), REQUEST_READS);
    if (q) {
        q->size = op->size;
        quota_read_room(q->r.core, dir->path, on_room, q);
    }
}
