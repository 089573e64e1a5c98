/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sets the ACL of a znode through user.zk.acl. cp -a does that between its last write and its
 * close, and neither the old contents nor the new ones may then get a reader from the other's ACL.
 *
 * Usually the ACL is set at once, and the close stores the contents. That is impossible if the ACL
 * may deny the write, or would expose the old contents. The call then takes three steps:
 *
 *      setACL    to the readers whom both ACLs admit, and this mount as the writer
 *      setData   of the new contents
 *      setACL    to the new ACL, or back to the old one if the contents were refused
 *
 * cp ignores a failure of the call. If that leaves the copy with more readers than it was meant to
 * have, its contents are therefore refused too.
 */
#include <errno.h>
#include <stdlib.h>

#include "client/base/acl_metadata.h"
#include "client/base/acl_text.h"
#include "client/base/errno_map.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/access.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/commit_acl.h"
#include "fusefs/core/file/failed_save.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/file/posix.h"
#include "fusefs/core/ops/xattr.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/new_acl.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"

struct acl_change {
    struct request r;
    struct inode *inode;   /* referenced */
    struct handle *writer; /* referenced; has the caller's unstored contents; may be NULL */
    struct ACL_vector wanted;
    struct ACL_vector old; /* empty until it has been read */
    int store_err;
};

/* ---- a copy that cannot get its ACL ---------------------------------------------------------- */

static struct failure refuse_contents(struct core *core, const struct inode *inode)
{
    action_log(core, LOG_WARN, "acl",
               "refusing the contents of a copy whose ACL cannot be set path=%s: more clients "
               "could read them; copy without attributes to accept that",
               inode->path);
    return (struct failure){ EACCES, CAUSE_DENIED };
}

int xattr_acl_refuse_masked(struct core *core, struct memfile *file, const struct ACL_vector *acl)
{
    const struct ACL_vector *has =
        file->acl.count > 0 ? &file->acl : new_acl_usual(core, file->inode->path);
    if (perms_have_more_readers(core, has, acl) && !file->inode->dead) {
        const struct failure failure = refuse_contents(core, file->inode);
        draft_fail(&file->draft, failure);
        dirty_note(&file->inode->dirty);
        list_for_each (l, &open_files_of(file->inode)->handles) {
            struct handle *h = list_entry(l, struct handle, link);
            if (h->is_writable) {
                failed_save_note_refused(h, failure); /* so that its close fails */
            }
        }
    }
    return commit_acl_refuse_masked(core, file->inode->path);
}

static void change_end(void *arg, int err)
{
    struct acl_change *c = arg;
    struct core *core = c->r.core;
    err = c->store_err ? c->store_err : err;
    const struct ACL_vector *has = c->old.count > 0 ? &c->old : &ZOO_OPEN_ACL_UNSAFE;
    bool is_exposed = err && perms_have_more_readers(core, has, &c->wanted);
    if (c->writer && is_exposed && c->writer->draft.is_dirty && !c->writer->draft.error) {
        failed_save_note_refused(c->writer, refuse_contents(core, c->inode));
    } else if (!c->writer && is_exposed && c->old.count > 0) {
        inode_need_local(c->inode)->unprotected_by = c->r.thread + 1;
    } else if (!err && inode_local(c->inode)->unprotected_by != 0) {
        inode_need_local(c->inode)->unprotected_by = 0;
    }
    reply_err(&c->r, err);
    handle_unref(c->writer);
    core_unref(core, c->inode);
    acl_free(&c->wanted);
    acl_free(&c->old);
    free(c);
}

bool xattr_acl_refuses_data(const struct request *r, struct inode *inode)
{
    if (inode_local(inode)->unprotected_by != r->thread + 1) {
        return false;
    }
    /* tar repeats a failed setxattr. Callers whom the daemon cannot see may be other programs. */
    if (inode->kind != INODE_DIR || r->thread == 0) {
        inode_need_local(inode)->unprotected_by = 0;
    }
    (void)refuse_contents(r->core, inode);
    return true;
}

/* ---- the three steps ------------------------------------------------------------------------- */

static void set_last(struct acl_change *c, const struct ACL_vector *acl)
{
    struct ACL_vector copy;
    if (acl_copy(acl, &copy) != 0) {
        change_end(c, ENOMEM);
    } else {
        commit_acl(c->r.core, c->inode, &copy, false, &c->r, change_end, c);
    }
}

static void on_stored(void *arg, int rc)
{
    struct acl_change *c = arg;
    c->store_err = errno_of_inode(rc);
    if (!c->store_err) {
        set_last(c, &c->wanted);
        return;
    }
    failed_save_note_refused(c->writer, commit_last_failure(c->writer));
    if (c->store_err == EIO || c->store_err == ETIMEDOUT) {
        change_end(c, 0); /* the new contents may have been stored */
    } else {
        set_last(c, &c->old);
    }
}

static void on_narrowed(void *arg, int err)
{
    struct acl_change *c = arg;
    if (err) {
        change_end(c, err);
    } else {
        commit_before(c->writer, NULL, on_stored, c);
    }
}

/* Without a login, the mount can keep its rights only by leaving them to all who have them. */
static int narrow(void *arg, const struct zkc_result *now, struct ACL_vector *out)
{
    const struct acl_change *c = arg;
    const struct core *core = c->r.core;
    const struct ACL_vector *sides[] = { now->acl, &c->wanted };
    bool has_login = perms_have_login(core);
    struct ACL_vector both = { 0, xcalloc((size_t)now->acl->count + (size_t)c->wanted.count + 1,
                                          sizeof(struct ACL)) };
    for (int side = 0; side < 2; side++) {
        for (int i = 0; i < sides[side]->count; i++) {
            struct ACL entry = sides[side]->data[i];
            const struct ACL_vector one = { 1, &entry };
            int kept = side == 0 && !has_login ? ZOO_PERM_WRITE | ZOO_PERM_ADMIN : 0;
            entry.perms &=
                kept | (perms_have_more_readers(core, &one, sides[!side]) ? 0 : ZOO_PERM_READ);
            both.data[both.count] = entry;
            both.count += entry.perms != 0;
        }
    }
    if (has_login) {
        both.data[both.count++] = (struct ACL){ ZOO_PERM_ALL, ZOO_AUTH_IDS };
    }
    const struct metadata m = posix_intersect(acl_metadata(now->acl), acl_metadata(&c->wanted));
    int err = -acl_with_metadata(&both, &m, out);
    free(both.data);
    return err;
}

/* ---- choosing the order ---------------------------------------------------------------------- */

static bool can_precede_contents(const struct acl_change *c, const struct zkc_result *now)
{
    const struct core *core = c->r.core;
    const struct metadata wanted = acl_metadata(&c->wanted);
    const struct metadata old = acl_metadata(now->acl);
    const struct metadata both = posix_intersect(old, wanted);
    unsigned perms = perms_of_mount(core, &c->wanted);
    bool may_write = acl_has_same_grants(now->acl, &c->wanted) ||
                     ((perms & (unsigned)ZOO_PERM_WRITE) && !(perms & PERMS_GUESSED));
    bool is_wider = perms_have_more_readers(core, &c->wanted, now->acl) ||
                    (wanted.state == METADATA_VALID && !metadata_is_equal(&both, &wanted) &&
                     posix_is_private(old, false));
    return may_write && !(is_wider && now->stat->dataLength > 0);
}

static void on_old_read(void *arg, const struct zkc_result *now)
{
    struct acl_change *c = arg;
    int err = errno_of_inode(now->rc);
    err = err ? err : -acl_copy(now->acl, &c->old);
    err = err ? err : access_check_owner(&c->r, acl_metadata(now->acl));
    if (err || c->r.is_withdrawn) {
        change_end(c, err ? err : EINTR);
    } else if (!c->writer || perms_are_masked(&c->wanted) || can_precede_contents(c, now)) {
        set_last(c, &c->wanted);
    } else {
        /* The first two steps have no requester, because a daemon that takes over must repeat the
         * call. A signal must not leave their ACL behind. */
        c->r.kind = REQUEST_STANDS;
        commit_acl_edit(c->r.core, c->inode, narrow, NULL, on_narrowed, c);
    }
}

/* All callers whom the daemon cannot see count as one. */
struct handle *xattr_acl_find_writer(const struct request *r, const struct inode *inode)
{
    list_for_each (l, &open_files_of(inode)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (handle_has_new_contents(h) && h->writer.thread == r->thread) {
            return h;
        }
    }
    return NULL;
}

void xattr_acl_set(struct request *r, struct inode *inode, struct ACL_vector *take_acl)
{
    struct handle *writer = xattr_acl_find_writer(r, inode);
    struct acl_change *c = request_keep(r, sizeof(*c), REQUEST_CHANGES);
    if (!c) {
        return;
    }
    c->inode = inode_ref(inode);
    c->writer = writer ? handle_ref(writer) : NULL;
    c->wanted = acl_take(take_acl);
    if (writer || perms_are_masked(&c->wanted)) {
        zk_request_get_acl(c->r.core, inode->path, 0, on_old_read, c);
    } else {
        set_last(c, &c->wanted);
    }
}
