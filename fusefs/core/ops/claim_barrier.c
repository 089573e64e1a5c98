/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ops/claim_barrier.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/list.h"
#include "client/base/acl_metadata.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/base/st_ino.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/control/control.h"
#include "fusefs/core/control/data_file.h"
#include "fusefs/core/core.h"
#include "fusefs/core/events.h"
#include "fusefs/core/file/stale_retry.h"
#include "fusefs/core/ops/deferred_op.h"
#include "fusefs/core/ops/dir_handle.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/fetch_read.h"
#include "fusefs/core/read/stale_attrs.h"
#include "fusefs/core/reply/precheck.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/watch_state.h"

/* The longest time that a path walk is assumed to take between two of its steps. */
enum { WALK_MS_MAX = 2000 };
/* Linux keeps thread ids below 2 to this power. */
enum { THREAD_ID_BITS = 22 };

/* ---- which calls are checked ----------------------------------------------------------------- */

enum use { USE_UNCHECKED, USE_READS, USE_CHANGES };

static bool is_open(const struct core *core, const struct inode *inode)
{
    if (inode->kind != INODE_DIR) {
        return inode_is_open(inode);
    }
    list_for_each (l, &core->dirs) {
        if (list_entry(l, struct dir_handle, link)->dir == inode) {
            return true;
        }
    }
    return false;
}

/* A request is unchecked if its handler waits for the reread by itself, or if it may have come
 * through an open descriptor. The latter is meant for the old file, and the kernel would not repeat
 * it after ESTALE. */
static enum use use_of(const struct core *core, const struct op *op, const struct inode *inode)
{
    switch (op->kind) {
    case OP_LOOKUP:
        return USE_READS;
    case OP_READLINK:
        return inode->dead ? USE_READS : USE_UNCHECKED;
    case OP_ACCESS: /* fchdir asks for X_OK, also through an O_PATH descriptor */
        return inode->kind == INODE_DIR && op->flags == X_OK ? USE_UNCHECKED : USE_READS;
    case OP_GETXATTR:
    case OP_LISTXATTR:
        return is_open(core, inode) ? USE_UNCHECKED : USE_READS;
    case OP_SETATTR:
    case OP_SETXATTR:
    case OP_REMOVEXATTR:
        return is_open(core, inode) ? USE_UNCHECKED : USE_CHANGES;
    case OP_OPEN:
        /* If a reader were restarted on the dead inode, it could pass for the reader of a bind
         * mount and get the last contents. */
        return open_is_for_writing(&op->file) || (op->file.flags & O_TRUNC) ? USE_CHANGES
                                                                            : USE_UNCHECKED;
    default: /* the remaining operations with a name change an entry of the directory */
        return op->name ? USE_CHANGES : USE_UNCHECKED;
    }
}

/* ---- a deletion that is not confirmed yet ---------------------------------------------------- */

/* If the read has failed, the operation fails too, because the cache holds only the deleted znode.
 * ACCESS is the exception, since it always falls back on the cache. */
static void on_reread(void *arg, int rc)
{
    struct deferred_op *deferred = arg;
    if (!fetch_is_answer(rc) && deferred->op.kind != OP_ACCESS) {
        reply_err(&deferred->r, errno_from_zk(rc));
    }
    deferred_op_resume(deferred);
}

static bool awaits_reread(struct request *r, const struct op *op, struct inode *inode, enum use use)
{
    struct core *core = r->core;
    bool can_wait =
        core->session.is_connected || (use == USE_CHANGES && precheck_open_write(core) == 0);
    if (!can_wait || !inode_is_znode(inode) || (r->results && r->results->has_awaited_reread)) {
        return false;
    }
    struct deferred_op *deferred = deferred_op_new(r, op, REQUEST_READS);
    if (deferred) {
        deferred->results.has_awaited_reread = true;
        fetch_value(core, inode, on_reread, deferred);
    }
    return true;
}

/* ---- a lookup in a deleted directory --------------------------------------------------------- */

/* Such a lookup normally fails with ESTALE. But the kernel does not repeat a mkdir whose LOOKUP
 * fails in that way, whereas it does if the MKDIR fails so. The lookup therefore gets ENOENT if the
 * server confirms that a new path walk would find nothing either. */
struct absence_check {
    struct request r;
    char *path;       /* owned; the path that is being read */
    bool is_ancestor; /* the name itself is missing, and `path` lies above it */
};

/* With the option posix, a link may have taken the place of a deleted directory, and would lead a
 * new walk elsewhere. The check then goes up to the nearest znode that exists. */
static void on_path_read(void *arg, const struct zkc_result *result)
{
    struct absence_check *c = arg;
    char *path = c->path;
    if (result->rc == ZNONODE && c->r.core->options->posix && *name_base(path)) {
        c->path = name_parent(path);
        c->is_ancestor = true;
        zk_request_get_acl(c->r.core, c->path, 0, on_path_read, c);
    } else {
        bool is_dead_end =
            c->is_ancestor && result->rc == ZOK && acl_metadata(result->acl).type != METADATA_LINK;
        reply_err(&c->r, result->rc == ZNONODE || is_dead_end ? ENOENT : ESTALE);
        free(c);
    }
    free(path);
}

static bool is_znode_name(const struct core *core, const struct inode *dir, const char *name)
{
    return name_check(name) == 0 && !control_is_name(core, dir, name) &&
           !data_file_is_name(core, dir, name);
}

static bool checks_absence(struct request *r, const struct inode *dir, const char *name)
{
    struct core *core = r->core;
    if (!core->session.is_connected || !is_znode_name(core, dir, name)) {
        return false;
    }
    char *path = name_join(dir->path, name);
    if (core_find_path(core, path)) {
        free(path);
        return false;
    }
    struct absence_check *c = request_keep(r, sizeof(*c), REQUEST_READS);
    if (c) {
        c->path = path;
        zk_request_get_acl(core, path, 0, on_path_read, c);
    } else {
        free(path);
    }
    return true;
}

/* ---- other calls on a deleted znode ---------------------------------------------------------- */

/* Records that the thread has reached the inode, and returns true if that is the first time. */
static bool note_thread(const struct request *r, const struct inode *inode)
{
    uint64_t subject = inode->ino << THREAD_ID_BITS | (uint32_t)r->thread;
    if (stale_retry_find(r->core, STALE_CAUSE_CLAIM, subject)) {
        return false;
    }
    stale_retry_add(r->core, STALE_CAUSE_CLAIM, subject, r->thread);
    return true;
}

static bool refuses_once(struct request *r, const struct inode *inode)
{
    const struct stale_retry *last = stale_retry_find(r->core, STALE_CAUSE_DELETED, inode->ino);
    if ((last && last->thread == r->thread) || !note_thread(r, inode)) {
        return false;
    }
    reply_err(r, ESTALE);
    return true;
}

static uint64_t walk_subject(const struct request *r, const char *name)
{
    return st_ino_walk(0, name) + (uint64_t)r->thread;
}

/* A record can be left over, if the repeated walk has ended before it reached the link's name. */
static bool is_repeated_walk(const struct request *r, const char *name)
{
    const struct stale_retry *last =
        stale_retry_find(r->core, STALE_CAUSE_LINK, walk_subject(r, name));
    return last && r->core->now.us - last->us < WALK_MS_MAX * INT64_C(1000);
}

bool claim_barrier_end_walk(const struct request *r, const char *name)
{
    bool is_repeated = is_repeated_walk(r, name);
    stale_retry_take(r->core, STALE_CAUSE_LINK, walk_subject(r, name));
    return is_repeated;
}

void claim_barrier_note_refused(const struct request *r, const char *name)
{
    claim_barrier_end_walk(r, name);
    stale_retry_add(r->core, STALE_CAUSE_LINK, walk_subject(r, name), r->thread);
}

static bool has_equal_successor(const struct core *core, const struct inode *link)
{
    const struct inode *next = core_find_path(core, link->path);
    return next && inode_is_link(next) && watch_has_data(next->watch) && next->value &&
           link->value && next->value->len == link->value->len &&
           value_is_prefix(link->value, next->value);
}

/* A link that has been recreated with the same target is not refused. The kernel repeats a call
 * only once, and an open may need that repetition to check a new mode. */
static bool refuses_link(struct request *r, const struct inode *link)
{
    if (has_equal_successor(r->core, link) || is_repeated_walk(r, inode_name(link)) ||
        !refuses_once(r, link)) {
        return false;
    }
    claim_barrier_note_refused(r, inode_name(link));
    return true;
}

/* Returns true if the request may have reached the dead inode through its former name. */
static bool may_be_by_name(const struct request *r, const struct inode *inode)
{
    return inode->kernel.entry == ENTRY_KEPT ||
           (inode->kernel.entry == ENTRY_INVALIDATED &&
            r->began_ms - inode->end.invalidated_ms <= WALK_MS_MAX);
}

bool claim_barrier_note_reader(const struct request *r, const struct inode *inode)
{
    return stale_attrs_is_deleted_before_claim(r->core, inode) && may_be_by_name(r, inode) &&
           !MUTANT(BARRIER) && note_thread(r, inode);
}

static bool refuses(struct request *r, const struct op *op, const struct inode *inode)
{
    if (!may_be_by_name(r, inode)) {
        return false;
    }
    switch (op->kind) {
    case OP_LOOKUP:
        return checks_absence(r, inode, op->name);
    case OP_READLINK:
        return refuses_link(r, inode);
    case OP_ACCESS:
    case OP_GETXATTR:
        return refuses_once(r, inode);
    default: /* the other handlers always refuse a dead inode */
        return false;
    }
}

/* ---- the barrier ----------------------------------------------------------------------------- */

static bool defers_for(struct request *r, const struct op *op, uint64_t ino)
{
    struct inode *inode = inode_find(&r->core->cache.table, ino);
    if (!inode || !stale_attrs_is_deleted_before_claim(r->core, inode)) {
        return false;
    }
    enum use use = use_of(r->core, op, inode);
    if (use == USE_UNCHECKED) {
        return false;
    }
    return inode->dead ? refuses(r, op, inode) : awaits_reread(r, op, inode, use);
}

bool claim_barrier_defers(struct request *r, const struct op *op)
{
    if (op->is_helper || MUTANT(BARRIER)) {
        return false;
    }
    return defers_for(r, op, op->ino) || (op->kind == OP_RENAME && defers_for(r, op, op->new_dir));
}
