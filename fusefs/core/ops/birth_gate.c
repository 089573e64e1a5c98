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
#include "fusefs/core/tree/listing.h"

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

/* Whether the entry is the inode or one of its ancestors. */
static bool leads_to(uint64_t dir, const char *name, const struct inode *inode)
{
    while (inode->parent && inode->parent->ino != dir) {
        inode = inode->parent;
    }
    return inode->parent && strcmp(name, inode_name(inode)) == 0;
}

/* Whether it changes nothing, and can be answered from memory. */
static bool only_reads(const struct op *op)
{
    if (op->kind == OP_OPEN) {
        return !ops_is_for_writing(&op->file) && !(op->file.flags & O_TRUNC);
    }
    return op->kind == OP_LOOKUP || op->kind == OP_LISTXATTR || op->kind == OP_ACCESS;
}

/* Whether another client has created the znode, which readers must see. */
static bool is_name_taken(const struct inode *inode)
{
    return inode->parent->listing && listing_has(inode->parent->listing, inode_name(inode));
}

/* Whether it has to wait for the znode of this file. Readers wait for a create in flight, but do not cause one. */
static bool concerns(const struct op *op, const struct inode *inode)
{
    bool is_sent = birth_is_sent(inode);
    if (!is_sent && (op->is_helper || (only_reads(op) && !is_name_taken(inode)))) {
        return false;
    }
    if (op->kind == OP_RENAME) {
        return leads_to(op->ino, op->name, inode) || leads_to(op->new_dir, op->new_name, inode);
    }
    if (op->ino == inode->ino) {
        /* The bytes of a create in flight must not change, or an appender would store them again. */
        bool is_frozen =
            op->kind == OP_WRITE && inode->scratch->is_new && inode->scratch->is_complete;
        return is_frozen || !is_of_writer(op) || birth_is_asked_for(inode, op);
    }
    const char *name = entry_name(op);
    return op->ino == inode->parent->ino && (name ? strcmp(name, inode_name(inode)) == 0 : is_sent);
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

/* Returns the in-memory file that the operation synchronizes, or NULL. */
static struct inode *find_synced(const struct core *core, const struct op *op)
{
    struct inode *inode = is_sync(op) ? inode_find(&core->cache.table, op->ino) : NULL;
    if (!inode || inode->dead || !scratch_is(inode)) {
        return NULL;
    }
    if (!inode->scratch->is_new) {
        return scratch_is_session(inode) ? NULL : inode;
    }
    return op->kind == OP_FSYNC && handle_from_fh(op->file.fh)->is_writable ? inode : NULL;
}

/* ---- waiting ----------------------------------------------------------------------------------------------------------- */

static void on_born(void *arg, int rc)
{
    struct held *held = arg;
    if (rc != ZOK && is_sync(&held->op) && request_is_open(&held->r)) {
        /* A write that failed earlier is the cause. */
        int err = held->op.kind == OP_FSYNC ? handle_from_fh(held->op.file.fh)->spoiled : 0;
        reply_err(&held->r, err ? err : errno_from_zk(rc));
    }
    held_resume(held);
}

/* Who gives up while he waits here has done nothing yet. The close of a new file stands: its bytes are on their way. */
static struct held *hold(struct request *r, const struct op *op)
{
    return held_new(r, op, op->kind == OP_FLUSH ? REQUEST_STANDS : REQUEST_READS);
}

static void wait_for_file(struct request *r, const struct op *op, struct inode *inode,
                          bool is_complete)
{
    struct held *held = hold(r, op);
    if (held) {
        (is_complete ? birth_complete : birth_now)(r->core, inode, on_born, held);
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

bool birth_gate_holds_close(struct request *r, const struct op *op, struct inode *inode)
{
    bool holds = scratch_is_new(inode) && !PLANTED(BORN);
    if (holds) {
        wait_for_file(r, op, inode, true);
    }
    return holds;
}

static bool holds_for_file(struct request *r, const struct op *op)
{
    struct inode *synced = find_synced(r->core, op);
    struct inode *inode = synced ? synced : find_being_born(r->core, op);
    /* That stores what was written, as it does for an existing file. */
    bool sets_time = op->kind == OP_SETATTR && !is_of_writer(op);
    if (inode) {
        wait_for_file(r, op, inode, synced || (sets_time && op->ino == inode->ino));
    }
    return inode != NULL;
}

static bool holds_for_own_unborn(struct request *r, const struct op *op, struct unborn *u)
{
    bool holds = op->kind == OP_READ || (op->kind == OP_FLUSH && u->is_sent) || !is_of_writer(op);
    if (holds) {
        wait_for_unborn(r, op, u, unborn_make);
    }
    return holds;
}

/* A later operation in the directory may come from the holder, which expects its znode there. */
static bool holds_in_directory(struct request *r, const struct op *op, struct unborn *u)
{
    struct inode *made = u->handle->inode;
    const char *prefix = inode_name(made);
    const char *name = entry_name(op);
    bool may_see_it = name ? strncmp(name, prefix, strlen(prefix)) == 0 : op->kind == OP_OPENDIR;
    if (op->ino != inode_owner(made)->ino || !may_see_it || op->is_helper || u->is_shown ||
        r->id < u->id) {
        return false;
    }
    if (thread_is_same(op->thread, u->opener)) {
        unborn_make(u, NULL, NULL);
    }
    bool holds = !u->is_shown && (u->is_sent || u->has_timer);
    if (holds) {
        wait_for_unborn(r, op, u, unborn_show);
    }
    return holds;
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
