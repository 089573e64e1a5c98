/* SPDX-License-Identifier: Apache-2.0 */
/* When the mount removes a znode with a restrictive ACL, it remembers that ACL for the next znode
 * of the same name (file/former_acl.h). This file decides whether the remembered ACL applies to the
 * process that creates the new znode. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "client/base/errno_map.h"
#include "fusefs/core/actions.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/compat/deferred_unlink.h"
#include "fusefs/core/compat/names.h"
#include "fusefs/core/core.h"
#include "fusefs/core/events.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/former_acl.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/ops/deferred_op.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/tree/inode.h"

static struct inode *find_dir(const struct core *core, uint64_t ino)
{
    struct inode *dir = inode_find(&core->cache.table, ino);
    return dir && dir->kind == INODE_DIR && !dir->dead ? dir : NULL;
}

/* Remembers the ACL of an in-memory file that is about to be unlinked, renamed or replaced. For a
 * file that has a znode, the unlink or rename reads the ACL itself. */
static void note_memfile(const struct request *r, uint64_t ino, const char *name)
{
    const struct inode *dir = find_dir(r->core, ino);
    const struct inode *inode = dir ? inode_find_child(&r->core->cache.table, dir, name) : NULL;
    if (inode && memfile_is(inode) && inode->memfile->acl.count > 0) {
        former_acl_note(r->core, inode->path, &inode->memfile->acl, r->thread);
    }
}

/* When an editor creates a swap file, reads and remembers the ACL of the file being edited. The ACL
 * is read now because the swap file is stored only when the editor exits. By then, another host may
 * have removed the edited file. */
static void note_edited(const struct request *r, const struct op *op)
{
    struct core *core = r->core;
    bool is_swap_file = !r->results && core->session.is_connected &&
                        names_is_session_file(op->name) &&
                        names_match(core->options->scratch, op->name, false);
    const struct inode *dir = is_swap_file ? find_dir(core, op->ino) : NULL;
    for (int i = 0; dir; i++) {
        char *path = deferred_create_origin(core, dir, op->name, i);
        if (!path) {
            return;
        }
        if (core_find_path(core, path)) {
            former_acl_read(core, path, r->thread);
        }
        free(path);
    }
}

/* Sets *is_other to true if the caller is known to be in a different process from `remover`, the
 * thread that removed the file. Returns false if the operation has been deferred for a /proc
 * query. */
static bool is_other_process(struct request *r, const struct op *op, pid_t remover, bool *is_other)
{
    const struct proc_query query = { .kind = PROC_QUERY_IS_SAME_PROCESS, .opener = remover };
    int64_t is_same = true;
    int64_t process = 0;
    bool may_differ = remover != 0 && r->thread != 0 && r->thread != remover;
    if (may_differ && !(deferred_op_query(r, op, query, &is_same) &&
                        deferred_op_query_kind(r, op, PROC_QUERY_PROCESS, &process))) {
        return false;
    }
    /* If /proc shows the caller but not the thread that removed the file, the removing thread has
     * exited. The caller then counts as another process. */
    *is_other = process != 0 && is_same != true;
    return true;
}

static bool defers_for_name(struct request *r, const struct op *op, uint64_t ino, const char *name)
{
    struct core *core = r->core;
    const struct inode *dir = list_is_empty(&core->former_acls->all) ? NULL : find_dir(core, ino);
    if (!dir) {
        return false;
    }
    char *path = name_join(dir->path, name);
    const struct former_acl *former = former_acl_find(core, path);
    bool is_other = false;
    bool defers = former && !is_other_process(r, op, former->remover, &is_other);
    if (is_other) {
        former_acl_forget(core, path);
    } else if (former && !defers && !former_acl_can_be_kept(former) && op->kind != OP_RENAME &&
               !deferred_unlink_is_pending(core, dir, name)) {
        reply_err(r, errno_from_zk(former_acl_refuse(core, path)));
        defers = true;
    }
    free(path);
    return defers;
}

bool create_acl_defers(struct request *r, const struct op *op)
{
    switch (op->kind) {
    case OP_CREATE:
        note_edited(r, op);
        return defers_for_name(r, op, op->ino, op->name);
    case OP_MKNOD:
    case OP_MKDIR:
    case OP_SYMLINK:
        return defers_for_name(r, op, op->ino, op->name);
    case OP_RENAME:
        note_memfile(r, op->ino, op->name);
        note_memfile(r, op->new_dir, op->new_name);
        return defers_for_name(r, op, op->new_dir, op->new_name);
    case OP_UNLINK:
        note_memfile(r, op->ino, op->name);
        return false;
    default:
        return false;
    }
}

int create_acl_open_flags(const struct core *core, const struct inode *dir, const struct op *op)
{
    char *path = name_join(dir->path, op->name);
    const struct former_acl *former = former_acl_find(core, path);
    free(path);
    if (former && !(perms_of_mount(core, &former->grants) & (unsigned)ZOO_PERM_WRITE)) {
        return op->file.flags & ~O_EXCL;
    }
    return op->file.flags;
}
