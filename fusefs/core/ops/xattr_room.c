/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the attribute user.zk.room, which shows how much of a directory's hard quota is left.
 * Programs cannot always read the quota's znodes themselves, because a chroot hides them. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "common/buf.h"
#include "common/proto/quota_text.h"
#include "common/xalloc.h"
#include "fusefs/core/core.h"
#include "fusefs/core/events.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/ops/xattr.h"
#include "fusefs/core/reply/precheck.h"
#include "fusefs/core/step/denial_log.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"

/* After a write has been refused for exceeding a quota, the mount assumes for this long that the
 * servers enforce quotas. A refusal is the only evidence that enforceQuota is set, and a server
 * restart can change that setting. */
enum { ENFORCED_FOR_MS = 60000 };

struct room {
    struct request r;
    size_t size;
    /* The directory's path on the server, including the chroot. While the search finds no quota,
     * the path is shortened to its parent. This structure owns the string. */
    char *path;
    int pending; /* the number of reads of quota limits in flight */
    int rc;      /* the result of reading the nearest quota; ZNONODE until one is found */
    struct quota_limits limits;
};

static void end(struct room *q, int rc, struct buf *take_text)
{
    xattr_reply(&q->r, rc == ZNONODE ? ENODATA : errno_from_zk(rc), take_text, q->size);
    free(q->path);
    free(q);
}

static struct quota_limits parse(const struct zkc_result *result)
{
    return result->value_len > 0 ? quota_text_parse(result->value, (size_t)result->value_len)
                                 : QUOTA_NO_LIMITS;
}

static int64_t subtract(int64_t limit, int64_t used)
{
    return limit < 0 || used < 0 ? INT64_MAX : limit - used;
}

static void on_usage(void *arg, const struct zkc_result *result)
{
    struct room *q = arg;
    struct buf text = BUF_EMPTY;
    if (result->rc == ZOK) {
        const struct quota_limits used = parse(result);
        int64_t refused_ms = q->r.core->denials->quota_ms;
        buf_printf(&text, "%" PRId64 " %" PRId64 " %d", subtract(q->limits.count_hard, used.count),
                   subtract(q->limits.bytes_hard, used.bytes),
                   refused_ms != 0 && q->r.core->now.ms < refused_ms + ENFORCED_FOR_MS);
    }
    end(q, result->rc, &text);
}

static void read_quota(struct room *q, size_t path_len, const char *name, zkc_done_fn done)
{
    char *path = xasprintf(QUOTA_ROOT "%.*s/%s", (int)path_len, q->path, name);
    zk_request_get(q->r.core, path, ZKC_NO_CHROOT, done, q);
    free(path);
}

static void on_limits(void *arg, const struct zkc_result *result)
{
    struct room *q = arg;
    struct buf none = BUF_EMPTY;
    if (q->rc == ZNONODE && result->rc == ZNONODE) {
        *strrchr(q->path, '/') = '\0';
    } else if (q->rc == ZNONODE) {
        q->rc = result->rc;
        q->limits = result->rc == ZOK ? parse(result) : QUOTA_NO_LIMITS;
    }
    if (--q->pending > 0) {
        return;
    }
    if (q->rc == ZOK && (q->limits.count_hard >= 0 || q->limits.bytes_hard >= 0)) {
        read_quota(q, strlen(q->path), QUOTA_STATS_NAME, on_usage);
    } else {
        end(q, q->rc == ZOK ? ZNONODE : q->rc, &none);
    }
}

void xattr_room_get(struct request *r, const struct op *op)
{
    const struct inode *dir = ops_find(r, op->ino, precheck_read(r->core));
    if (!dir) {
        return;
    }
    const char *chroot = strchr(r->core->options->hosts, '/');
    /* The root of the ZooKeeper tree cannot have a quota. */
    if (dir->kind != INODE_DIR || (!chroot && !dir->path[1])) {
        reply_err(r, ENODATA);
        return;
    }
    struct room *q = request_keep(r, sizeof(*q), REQUEST_READS);
    if (!q) {
        return;
    }
    q->size = op->size;
    q->path = xasprintf("%s%s", chroot ? chroot : "", dir->path[1] ? dir->path : "");
    q->pending = 0;
    q->rc = ZNONODE;
    for (size_t len = strlen(q->path); len > 0; len--) {
        if (q->path[len] == '/' || q->path[len] == '\0') {
            q->pending++;
            read_quota(q, len, QUOTA_LIMITS_NAME, on_limits);
        }
    }
}
