/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/compat/acl_first.h"

#include <stdlib.h>

#include "common/list.h"
#include "client/base/acl_text.h"
#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"

struct taking_back {
    struct request r;
    struct inode *inode; /* holds a reference */
    struct ACL_vector acl;
    pid_t maker;
};

static void on_deleted(void *arg, const struct zkc_result *result)
{
    struct taking_back *t = arg;
    struct inode *inode = t->inode;
    int err = errno_from_zk(result->rc);
    inode_need_local(inode)->deleting--;
    if (!err && !inode->dead) {
        if (inode->parent->dir.listing) {
            listing_remove(&inode->parent->dir.listing, inode_name(inode));
        }
        err = memfile_start(t->r.core, inode, "", 0, t->maker);
        if (!err) {
            memfile_set_acl(inode->memfile, &t->acl);
        }
    }
    reply_err(&t->r, err);
    core_unref(t->r.core, inode);
    acl_free(&t->acl);
    free(t);
}

/* Returns true if the inode is an empty, non-ephemeral file that has never been written and is not
 * open. */
static bool is_blank(const struct inode *inode)
{
    const struct Stat *s = &inode->stat;
    return inode->kind == INODE_FILE && inode->stat_known && !inode->dead && s->version == 0 &&
           s->dataLength == 0 && s->ephemeralOwner == 0 && !inode_is_open(inode);
}

bool acl_first_may_apply(const struct core *core, const struct inode *inode,
                         const struct ACL_vector *acl)
{
    return !(perms_of_mount(core, acl) & (unsigned)ZOO_PERM_WRITE) && is_blank(inode) &&
           memfile_has_room(core, 0);
}

bool acl_first_set(struct request *r, struct inode *inode, struct ACL_vector *acl, pid_t maker,
                   int64_t started_ms)
{
    if (started_ms < 0 || inode_local(inode->parent)->changed_ms < started_ms) {
        return false;
    }
    struct taking_back *t = request_keep(r, sizeof(*t), REQUEST_CHANGES);
    if (t) {
        t->inode = inode_ref(inode);
        t->acl = acl_take(acl);
        t->maker = maker;
        inode_need_local(inode)->deleting++;
        zk_request_delete(t->r.core, inode->path, 0, &t->r, on_deleted, t);
    }
    return true;
}
