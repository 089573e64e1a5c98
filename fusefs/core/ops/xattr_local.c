/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the extended attributes that describe this mount or its locks, and not a znode.
 * listxattr omits them, so that programs do not copy them along with a file. */
#include <errno.h>
#include <limits.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/errno_map.h"
#include "common/buf.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/lock/lock.h"
#include "fusefs/core/notify/invalidation.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/ops/xattr.h"
#include "fusefs/core/read/background.h"
#include "fusefs/core/read/quiet.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"

/* ---- locks ----------------------------------------------------------------------------------- */

/* Returns the lock that the caller holds on the file, or else this mount's newest granted lock on
 * the file. If there is no granted lock, it replies with an error and returns NULL. */
static struct lock *find_lock(struct request *r, const struct op *op)
{
    struct inode *inode = ops_find(r, op->ino, 0);
    if (!inode) {
        return NULL;
    }
    bool stands_for_dir = inode->kind == INODE_CONTROL_LOCK || inode->kind == INODE_CONTROL_DATA;
    struct lock *l =
        lock_of_caller(r->core, stands_for_dir ? inode_owner(inode) : inode, r->thread);
    if (!l || l->sm.fence == 0) {
        reply_err(r, ENODATA);
        return NULL;
    }
    return l;
}

static void get_fence(struct request *r, const struct op *op)
{
    const struct lock *l = find_lock(r, op);
    if (l) {
        struct buf text = BUF_EMPTY;
        buf_printf(&text, "0x%" PRIx64, (uint64_t)l->sm.fence);
        xattr_reply(r, 0, &text, op->size);
    }
}

struct lease {
    struct request r;
    int64_t fence;
    size_t size;
};

static void on_lease_checked(void *arg, const struct zkc_result *result)
{
    struct lease *lease = arg;
    struct buf text = BUF_EMPTY;
    buf_printf(&text, "0x%" PRIx64 " %d", (uint64_t)lease->fence,
               lease->r.core->session.timeout_ms);
    xattr_reply(&lease->r, result->rc == ZNONODE ? ENODATA : errno_from_zk(result->rc), &text,
                lease->size);
    free(lease);
}

/* Handles a getxattr of user.zk.lease by checking that the lock's znode still exists. The check is
 * sent as a multi, which a quorum must commit. A plain read would not do, because a server that has
 * lost its leader still answers reads. */
static void get_lease(struct request *r, const struct op *op)
{
    struct lock *l = find_lock(r, op);
    if (!l) {
        return;
    }
    if (r->core->phase != CORE_SERVING) {
        reply_err(r, ESHUTDOWN);
        return;
    }
    /* A lease promises half the timeout, which is when a job gets its SIGKILL. The other half is
     * the margin for a late signal, as it is when the host loses its network. */
    l->leased_until_ms = r->core->now.ms + r->core->session.timeout_ms;
    dirty_note(&l->dirty);
    struct lease *lease = request_keep(r, sizeof(*lease), REQUEST_READS);
    if (!lease) {
        return;
    }
    lease->fence = l->sm.fence;
    lease->size = op->size;
    char *entry = name_join(l->queue, l->sm.names[LOCK_FORM_KAZOO]);
    const struct zkc_step check = {
        .type = ZKC_STEP_CHECK, .path = entry, .version = -1, .is_lease = true
    };
    zk_request_multi(lease->r.core, &check, 1, NULL, on_lease_checked, lease);
    free(entry);
}

/* ---- the mount ------------------------------------------------------------------------------- */

static void reply_flag(struct request *r, int err, size_t size)
{
    struct buf text = BUF_EMPTY;
    buf_append_str(&text, "1");
    xattr_reply(r, err, &text, size);
}

struct sync {
    struct request r;
    size_t size;
};

static void end_sync(struct sync *s, int err)
{
    reply_flag(&s->r, err, s->size);
    free(s);
}

static void on_sync_shown(struct core *core, uint64_t id)
{
    (void)core;
    end_sync((struct sync *)(uintptr_t)id, 0);
}

static void on_sync_read(void *arg, int rc)
{
    struct sync *s = arg;
    if (rc == ZOK) {
        invalidation_after(s->r.core, on_sync_shown, (uintptr_t)s);
    } else {
        end_sync(s, errno_from_zk(rc));
    }
}

static void on_sync_committed(void *arg, const struct zkc_result *result)
{
    struct sync *s = arg;
    if (result->rc == ZOK || result->rc == ZNOAUTH) {
        background_after_events(s->r.core, on_sync_read, s);
    } else {
        end_sync(s, errno_from_zk(result->rc));
    }
}

/* Handles a getxattr of user.zk.sync. The reply is sent once the mount shows every change that
 * ZooKeeper had committed before the call. Acquiring a lock gives the same guarantee. */
static void get_sync(struct request *r, const struct op *op)
{
    if (r->core->phase != CORE_SERVING) {
        reply_err(r, ESHUTDOWN);
        return;
    }
    struct sync *s = request_keep(r, sizeof(*s), REQUEST_READS);
    if (s) {
        const struct zkc_step check = { .type = ZKC_STEP_CHECK, .path = "/", .version = -1 };
        s->size = op->size;
        zk_request_multi(s->r.core, &check, 1, NULL, on_sync_committed, s);
    }
}

static bool is_appender(const struct handle *h)
{
    return h->is_writable && h->writer.appends;
}

/* Handles a getxattr of user.zk.writing, which exists while the file is being written on this
 * mount. A file that is open for appending always counts, even if all its lines so far have been
 * stored. */
static void get_writing(struct request *r, const struct op *op)
{
    const struct inode *inode = ops_find(r, op->ino, 0);
    if (inode) {
        bool is_set = handle_has_writer(inode, 0) || handle_find(inode, is_appender);
        reply_flag(r, is_set ? 0 : ENODATA, op->size);
    }
}

static void get_quiet(struct request *r, const struct op *op)
{
    const struct inode *inode = ops_find(r, op->ino, 0);
    if (inode) {
        reply_flag(r, inode->dir.is_quiet ? 0 : ENODATA, op->size);
    }
}

/* Handles a setxattr of user.zk.quiet on a directory. The attribute is kept only in this mount, so
 * setting it needs neither a server nor any ZooKeeper permission. */
static void set_quiet(struct request *r, const struct op *op)
{
    bool is_one = op->size == 1 && *(const char *)op->bytes == '1';
    struct inode *inode = ops_find(r, op->ino, is_one ? 0 : EINVAL);
    if (inode && inode->kind != INODE_DIR) {
        reply_err(r, ENOTDIR);
    } else if (inode) {
        quiet_mark(r->core, inode);
        reply_err(r, 0);
    }
}

/* Handles a setxattr of user.zk.quietChild on DIR/.zk/service, whose value names the subdirectory
 * of DIR that gets user.zk.quiet. The lookup of DIR has made the mount read DIR's entries, but not
 * yet the entries of that subdirectory. On DIR itself, the call would raise an ATTRIB event. */
static void set_quiet_child(struct request *r, const struct op *op)
{
    bool is_text = op->size > 0 && op->size <= NAME_MAX && !memchr(op->bytes, '\0', op->size);
    struct inode *control = ops_find(r, op->ino, is_text ? 0 : EINVAL);
    if (!control) {
        return;
    }
    if (control->kind != INODE_CONTROL_SERVICE) {
        reply_err(r, EOPNOTSUPP);
        return;
    }
    char name[NAME_MAX + 1] = "";
    memcpy(name, op->bytes, op->size);
    struct inode *child = inode_find_child(&r->core->cache.table, inode_owner(control), name);
    if (!child || child->kind != INODE_DIR) {
        reply_err(r, ENOENT);
    } else if (r->core->options->posix && r->uid != 0) {
        reply_err(r, EPERM); /* the kernel has checked only DIR's mode */
    } else {
        quiet_mark(r->core, child);
        reply_err(r, 0);
    }
}

static void get_nothing(struct request *r, const struct op *op)
{
    reply_flag(r, ENODATA, op->size);
}

static void get_max_data(struct request *r, const struct op *op)
{
    struct buf text = BUF_EMPTY;
    buf_printf(&text, "%d", r->core->options->max_data);
    xattr_reply(r, 0, &text, op->size);
}

static void get_lock_dir(struct request *r, const struct op *op)
{
    const char *lock_dir = r->core->options->lock_dir;
    struct buf text = BUF_EMPTY;
    buf_append_str(&text, lock_dir ? lock_dir : "");
    xattr_reply(r, 0, &text, op->size);
}

static void get_stores_modes(struct request *r, const struct op *op)
{
    struct buf text = BUF_EMPTY;
    buf_printf(&text, "%d", r->core->options->posix);
    xattr_reply(r, 0, &text, op->size);
}

const struct xattr_local *xattr_local_find(const char *name)
{
    static const struct xattr_local all[] = {
        { .name = "user.zk.check", .get = xattr_check_get },
        { .name = "user.zk.fence", .get = get_fence },
        { .name = "user.zk.lease", .get = get_lease },
        { .name = "user.zk.lockDir", .get = get_lock_dir },
        { .name = "user.zk.maxData", .get = get_max_data },
        { .name = "user.zk.quiet", .get = get_quiet, .set = set_quiet },
        { .name = "user.zk.quietChild", .get = get_nothing, .set = set_quiet_child },
        { .name = "user.zk.room", .get = xattr_room_get },
        { .name = "user.zk.storesModes", .get = get_stores_modes },
        { .name = "user.zk.sync", .get = get_sync },
        { .name = "user.zk.writing", .get = get_writing },
    };
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        if (strcmp(all[i].name, name) == 0) {
            return &all[i];
        }
    }
    return NULL;
}
