/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/control/control_make.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include <fuse_lowlevel.h>

#include "client/base/errno_map.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/control/control.h"
#include "fusefs/core/control/control_create.h"
#include "fusefs/core/control/control_deferred.h"
#include "fusefs/core/control/control_made.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/attr.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/posix.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/notify/notify.h"
#include "fusefs/core/reply/precheck.h"
#include "fusefs/core/reply/reply.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/tree/inode.h"

/* A container is a directory, which may be entered by who may read it. */
static struct metadata new_metadata(struct core *core, const struct op *op, struct inode *maker)
{
    struct metadata m = posix_for_new(core, op, inode_owner(maker));
    if (maker->kind == INODE_CONTROL_CONTAINER) {
        m.mode = (uint16_t)(m.mode | (m.mode & 0444) >> 2);
    }
    return m;
}

static void reply_opened(struct request *r, struct handle *h, const struct fuse_file_info *fi)
{
    struct fuse_entry_param e;
    attr_fill_entry(r->core, h->inode, &e);
    reply_with_created(r, &e, fi);
}

/* ---- the znode comes first --------------------------------------------------------------------------------------------- */

struct making {
    struct request r;
    struct inode *maker; /* referenced */
    struct inode *node;  /* as control_create has given it */
    struct fuse_file_info fi;
    struct metadata metadata;
};

static void making_end(struct making *m, int err)
{
    reply_err(&m->r, err);
    core_unref(m->r.core, m->maker);
    free(m);
}

static void on_delivered(struct core *core, uint64_t id)
{
    struct making *m = (struct making *)(uintptr_t)id;
    struct handle *h = control_made_new(core, m->maker, inode_name(m->node), &m->fi);
    h->inode->metadata.stored = m->metadata;
    if (!control_made_bear(h, m->node)) {
        handle_release(h);
    } else if (request_is_open(&m->r)) {
        reply_opened(&m->r, h, &m->fi);
    } else {
        handle_abandon(h);
    }
    making_end(m, ENOMEM);
}

/* The caller goes on when the kernel knows of it. */
static void on_created(void *arg, int rc, struct inode *take_node)
{
    struct making *m = arg;
    if (rc != ZOK) {
        making_end(m, errno_from_zk(rc));
        return;
    }
    m->node = take_node;
    notify_after(m->r.core, on_delivered, (uint64_t)(uintptr_t)m);
}

static bool is_awaited(void *arg)
{
    const struct making *m = arg;
    return request_is_open(&m->r);
}

static void create_first(struct request *r, const struct op *op, struct inode *maker)
{
    struct making *m = request_keep(r, sizeof(*m), REQUEST_CHANGES);
    if (!m) {
        return;
    }
    m->maker = inode_ref(maker);
    m->fi = op->file;
    m->metadata = new_metadata(r->core, op, maker);
    bool is_ttl = maker->kind == INODE_CONTROL_TTL_SECONDS;
    bool may_wait = maker->kind == INODE_CONTROL_SERVICE && !(op->file.flags & O_EXCL);
    const struct control_spec spec = { .kind = maker->kind,
                                       .ttl_ms = is_ttl ? control_ttl_ms(inode_name(maker)) : -1,
                                       .dir = inode_owner(maker),
                                       .name = op->name,
                                       .metadata = m->metadata,
                                       .may_wait = may_wait ? is_awaited : NULL };
    control_create(r->core, &spec, &m->r, on_created, m);
}

/* ---- the open file comes first ----------------------------------------------------------------------------------------- */

static void open_first(struct request *r, const struct op *op, struct inode *maker)
{
    struct fuse_file_info opened = op->file;
    struct handle *h = control_made_new(r->core, maker, op->name, &opened);
    h->inode->metadata.stored = new_metadata(r->core, op, maker);
    opened.noflush = 0; /* whoever closes it is told whether it was made */
    control_deferred_add(h, r);
    reply_opened(r, h, &opened);
}

/* ---- create ------------------------------------------------------------------------------------------------------------ */

/* Digits that ZooKeeper adds. */
enum { SEQUENCE_BYTES = 10 };

static int check_name(const struct core *core, enum inode_kind kind, const struct inode *dir,
                      const char *name)
{
    int err = name_check(name);
    if (!err && control_is_sequential(kind)) {
        return strlen(name) > NAME_BYTES_MAX - SEQUENCE_BYTES ? ENAMETOOLONG : 0;
    }
    return !err && control_is_name(core, dir, name) ? EEXIST : err;
}

/* Whether opening the file tells nobody that he has won. */
static bool can_come_later(enum inode_kind kind)
{
    return control_is_sequential(kind) || kind == INODE_CONTROL_SERVICE;
}

void control_make(struct request *r, const struct op *op, struct inode *maker)
{
    const struct inode *dir = inode_owner(maker);
    int err = precheck_open_write(r->core);
    err = err ? err : check_name(r->core, maker->kind, dir, op->name);
    if (err) {
        reply_err(r, err);
        return;
    }
    bool may_wait =
        can_come_later(maker->kind) && deferred_create_is_allowed(r->core, dir, op->file.flags);
    (may_wait ? open_first : create_first)(r, op, maker);
}
