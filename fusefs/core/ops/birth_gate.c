/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ops/birth_gate.h"

#include <fcntl.h>
#include <string.h>

#include <fuse_lowlevel.h>

#include "common/list.h"
#include "fusefs/core/base/errno_map.h"
#include "fusefs/core/base/planted.h"
#include "fusefs/core/control/unborn.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/attr.h"
#include "fusefs/core/file/away.h"
#include "fusefs/core/file/birth.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/scratch.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/ops/held.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/read/awaited.h"
#include "fusefs/core/request.h"
#include "fusefs/core/tree/inode.h"

/* ---- which operations -------------------------------------------------------------------------------------------------- */

static bool is_of_attribute(const struct op *op)
{
    return op->kind == OP_GETXATTR || op->kind == OP_SETXATTR || op->kind == OP_REMOVEXATTR;
}

/* Whether it belongs to writing the file, and needs no znode. It comes through a descriptor: whoever comes by the file's name has
 * looked that up first. */
static bool is_of_writer(const struct op *op)
{
    switch (op->kind) {
    case OP_READ:
    case OP_WRITE:
    case OP_FLUSH:
    case OP_RELEASE:
    case OP_GETATTR:
    case OP_FALLOCATE:
    case OP_POLL: /* Go asks that of every file that it opens */
        return true;
    case OP_SETATTR:
        return (op->flags & FUSE_SET_ATTR_SIZE) ||
               !(op->flags & (FUSE_SET_ATTR_ATIME | FUSE_SET_ATTR_MTIME));
    default:
        return is_of_attribute(op) && !ops_is_own_attribute(op->name);
    }
}

/* Returns the name that it gives of an entry in the directory that it is for, or NULL. */
static const char *entry_name(const struct op *op)
{
    return is_of_attribute(op) ? NULL : op->name;
}

/* Whether it is an fsync, or an open whose writes are to be synchronous. */
static bool is_sync(const struct op *op)
{
    return op->kind == OP_FSYNC || (op->kind == OP_OPEN && (op->file.flags & O_DSYNC));
}

/* Whether it has to do with a file that is being born. */
static bool concerns(const struct op *op, const struct inode *inode)
{
    if (op->kind == OP_RENAME) {
        return true;
    }
    if (op->ino == inode->ino) {
        return !is_of_writer(op) || birth_is_asked_for(inode, op);
    }
    const char *name = entry_name(op);
    return op->ino == inode->parent->ino && (!name || strcmp(name, inode_name(inode)) == 0);
}

/* Returns a file that is being born and that the operation has to do with, or NULL. */
static struct inode *find_being_born(const struct core *core, const struct op *op)
{
    list_for_each (l, &core->births.files) {
        const struct scratch *s = list_entry(l, struct scratch, link);
        if (!s->birth) {
            break;
        }
        if (!s->inode->dead && concerns(op, s->inode)) {
            return s->inode;
        }
    }
    return NULL;
}

/* Returns the scratch file or new file that the operation is for, and that it makes complete; or NULL. */
static struct inode *find_completed(const struct core *core, const struct op *op)
{
    bool is_flush = op->kind == OP_FLUSH;
    struct inode *inode = is_flush || is_sync(op) ? inode_find(&core->cache.table, op->ino) : NULL;
    if (!inode || inode->dead || !scratch_is(inode) || PLANTED(BORN)) {
        return NULL;
    }
    return inode->scratch->is_new || !(is_flush || scratch_is_session(inode)) ? inode : NULL;
}

/* ---- waiting ----------------------------------------------------------------------------------------------------------- */

static void on_born(void *arg, int rc)
{
    struct held *held = arg;
    if (rc != ZOK && is_sync(&held->op)) {
        reply_err(&held->r, errno_from_zk(rc));
    }
    held_resume(held);
}

/* Who gives up while he waits here has done nothing yet. The close of a new file stands: its bytes are on their way. */
static struct held *hold(struct request *r, const struct op *op)
{
    return held_new(r, op, op->kind == OP_FLUSH ? REQUEST_STANDS : REQUEST_READS);
}

static void wait_for_file(struct request *r, const struct op *op, struct inode *inode)
{
    struct held *held = hold(r, op);
    if (held) {
        birth_now(r->core, inode, on_born, held);
    }
}

/* wait: unborn_make or unborn_show. */
static void wait_for_unborn(struct request *r, const struct op *op, struct unborn *u,
                            void (*wait)(struct unborn *u, done_fn done, void *arg))
{
    struct held *held = hold(r, op);
    if (held) {
        wait(u, on_born, held);
    }
}

enum verdict { PASSES, WAITS, IS_HELD };

/* A shell opens the file, duplicates the descriptor and closes one of the two before anything is written: that close passes. */
static enum verdict judge_close(struct request *r, const struct op *op, const struct inode *inode,
                                bool is_empty)
{
    const struct peek question = { .kind = PEEK_HAS_OPEN, .st_ino = attr_number(inode) };
    int64_t is_open = false;
    if (op->kind == OP_FLUSH && is_empty && !held_knows(r, op, question, &is_open)) {
        return IS_HELD;
    }
    return is_open ? PASSES : WAITS;
}

static bool holds_for_file(struct request *r, const struct op *op)
{
    struct inode *completed = find_completed(r->core, op);
    struct inode *inode = completed ? completed : find_being_born(r->core, op);
    enum verdict verdict = inode ? judge_close(r, op, inode, !birth_is_written(inode)) : PASSES;
    if (verdict == WAITS) {
        inode->scratch->is_complete = inode->scratch->is_complete || completed;
        wait_for_file(r, op, inode);
    }
    return verdict != PASSES;
}

/* Its writer's first bytes are to go along, and its size and times are not its znode's. */
static bool holds_for_own_unborn(struct request *r, const struct op *op, struct unborn *u)
{
    bool looks = op->kind == OP_READ || op->kind == OP_FLUSH || !is_of_writer(op);
    enum verdict verdict = looks ? judge_close(r, op, u->handle->inode, !u->is_sent) : PASSES;
    if (verdict == WAITS) {
        wait_for_unborn(r, op, u, unborn_make);
    }
    return verdict != PASSES;
}

/* In the directory only those can expect it who have the descriptor. The caller is asked about for one after the other. */
static bool holds_in_directory(struct request *r, const struct op *op, struct unborn *u)
{
    struct inode *made = u->handle->inode;
    const char *prefix = inode_name(made);
    const char *name = entry_name(op);
    bool is_passed = r->facts && u->id < r->facts->id;
    if (op->ino != inode_owner(made)->ino || u->is_shown || is_passed ||
        (name && strncmp(name, prefix, strlen(prefix)) != 0)) {
        return false;
    }
    const struct peek question = {
        .kind = PEEK_SHARES_FILE, .opener = u->opener, .st_ino = attr_number(made), .id = u->id
    };
    int64_t shares = false;
    if (!held_knows(r, op, question, &shares)) {
        return true;
    }
    if (shares) {
        wait_for_unborn(r, op, u, unborn_show);
    }
    return shares;
}

static bool holds_for_unborn(struct request *r, const struct op *op)
{
    list_for_each (l, &r->core->births.unborn) {
        struct unborn *u = list_entry(l, struct unborn, link);
        if ((op->ino == u->handle->inode->ino ? holds_for_own_unborn : holds_in_directory)(r, op,
                                                                                           u)) {
            return true;
        }
    }
    return false;
}

static void on_settled(void *arg)
{
    held_resume(arg);
}

/* umount(8) asks for STATFS before it unmounts. */
static bool holds_for_unmount(struct request *r, const struct op *op)
{
    struct core *core = r->core;
    struct inode *file = birth_find_untried(core);
    bool has_aways = !list_is_empty(&core->aways.all) && core->session.is_connected &&
                     core->phase == CORE_SERVING;
    int64_t is_umount = false;
    if ((file || has_aways) && !held_knows_plain(r, op, PEEK_IS_UMOUNT, &is_umount)) {
        return true;
    }
    struct held *held = is_umount ? hold(r, op) : NULL;
    if (held && file) {
        birth_now(core, file, on_born, held);
    } else if (held) {
        away_settle(core, "/", on_settled, held);
    }
    return is_umount;
}

bool birth_gate_holds(struct request *r, const struct op *op)
{
    if (op->kind == OP_STATFS) {
        return holds_for_unmount(r, op);
    }
    bool is_question = op->kind != OP_FORGET && op->kind != OP_RELEASEDIR;
    if (!is_question || (r->core->births.count == 0 && !is_sync(op))) {
        return false;
    }
    return holds_for_file(r, op) || holds_for_unborn(r, op);
}
