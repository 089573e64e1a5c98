/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ops/save_check.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/acl_metadata.h"
#include "client/base/acl_text.h"
#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "common/try_alloc.h"
#include "common/xalloc.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/events.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/failed_save.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/file/posix.h"
#include "fusefs/core/ops/deferred_op.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/read/quota.h"
#include "fusefs/core/read/recheck.h"
#include "fusefs/core/step/new_acl.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"

/* An answer serves further saves of the same znode for this long. */
enum { REUSE_MS = 100 };

/* Whether a file of this size can be stored. */
struct question {
    struct inode *node; /* the znode whose ACL decides: the file, or the directory of a new one */
    int perm;           /* ZOO_PERM_WRITE, or ZOO_PERM_CREATE for a new file */
    size_t size;
    struct handle *handle;    /* NULL for an open */
    struct metadata metadata; /* of a new file */
};

struct check {
    struct deferred_op *deferred;
    struct question asked; /* its node and handle are referenced */
    char *path;            /* owned; the file's path */
    int pending; /* the answers that are missing, and one more while they are being requested */
    int acl_rc;
    bool is_repeated;
    uint64_t outdated_count; /* recheck.outdated_count when the question was asked */
    struct quota_room room;
    unsigned quota_changes; /* zkc_state.quota_changes when the room was asked for */
    int64_t fits;           /* the largest size for which the answer holds */
    struct ACL_vector acl;  /* owned; the ACL of the trial, if it has metadata */
    char *zeros;            /* owned; the data of the trial */
};

static bool is_granted(const struct question *q)
{
    return q->node->perms_known && (q->node->perms & (unsigned)q->perm);
}

/* The parts of a new znode's ACL that some servers reject, as bits of core.accepted_acls. */
enum { DOUBT_SCHEME = 1, DOUBT_MODE = 2 };

/* Returns those parts of a new file's ACL that no trial has shown to be valid. A mode needs the
 * scheme digest, which the session itself tests on a mount with the option posix. */
static unsigned find_doubts(const struct core *core, const struct question *q)
{
    unsigned doubts = q->metadata.state == METADATA_VALID && !core->options->posix ? DOUBT_MODE : 0;
    for (int i = 0; q->perm == ZOO_PERM_CREATE && i < core->new_acl->count; i++) {
        const char *scheme = core->new_acl->data[i].id.scheme;
        bool is_basic = strcmp(scheme, "world") == 0 || strcmp(scheme, "auth") == 0 ||
                        strcmp(scheme, "digest") == 0;
        doubts |= is_basic ? 0 : DOUBT_SCHEME;
    }
    return doubts & ~core->accepted_acls;
}

static void confirm(struct handle *h, int64_t fits)
{
    h->writer.check = SAVE_CONFIRMED;
    h->writer.fits = fits;
    dirty_note(&h->dirty);
}

/* ---- the answer ------------------------------------------------------------------------------ */

/* A write that is refused must not let the bytes before it be stored, as if they were the file. An
 * existing file that has no unstored changes stays as it is, and a later write may try again. */
static void refuse_write(struct handle *h, const struct op *op, struct failure failure)
{
    bool is_new = memfile_is_new(h->inode) || (h->made_ms > 0 && h->node->stat.dataLength == 0);
    if (is_new || (h->draft.base != DRAFT_APPENDS && handle_has_unstored(h))) {
        opener_note_write(&h->opener, op->thread, op->file.lock_owner);
        h->writer.check = SAVE_REFUSED;
        failed_save_note_refused(h, failure);
    }
}

static bool is_outage(int err)
{
    return err == ETIMEDOUT || err == EHOSTDOWN || err == EROFS || err == EIO;
}

/* Returns true if the answer has revealed a change whose event the server withheld, and the holder
 * of a lock may have based this save on the value before that change. */
static bool may_lose_update(const struct check *c)
{
    const struct core *core = c->deferred->r.core;
    const struct question *q = &c->asked;
    bool appends = q->handle && q->handle->writer.appends;
    return core->has_locks && q->perm == ZOO_PERM_WRITE && !appends &&
           core->recheck->outdated_count != c->outdated_count &&
           core->recheck->outdated_ino == q->node->ino;
}

static struct failure explain(const struct check *c, int err)
{
    if (err == EIO && may_lose_update(c)) {
        return (struct failure){ err, CAUSE_CONFLICT };
    }
    if (err == ESTALE && c->asked.perm == ZOO_PERM_CREATE) {
        return (struct failure){ err, CAUSE_PARENT_DELETED };
    }
    return c->asked.handle ? handle_explain(c->asked.handle, err) : failure_from_errno(err);
}

static void check_end(struct check *c, int err)
{
    struct deferred_op *deferred = c->deferred;
    struct core *core = deferred->r.core;
    struct handle *h = c->asked.handle;
    /* A save that has begun outlasts an outage, or a long job would lose its output. */
    bool goes_on = h ? h->writer.check == SAVE_CONFIRMED && is_outage(err)
                     : deferred->op.kind == OP_CREATE && err == EACCES;
    /* The answer to an interrupted call can come long after it, so no later save reuses it. */
    if (!err && request_is_open(&deferred->r)) {
        inode_need_local(c->asked.node)->confirmed_ms = core->now.ms;
    } else if (inode_local(c->asked.node)->confirmed_ms) {
        inode_need_local(c->asked.node)->confirmed_ms = 0;
    }
    if (!err && h) {
        confirm(h, c->fits);
    } else if (err && !goes_on && !MUTANT(ASK)) {
        if (deferred->op.kind == OP_WRITE && h && request_is_open(&deferred->r)) {
            refuse_write(h, &deferred->op, explain(c, err));
        }
        reply_failed(&deferred->r, explain(c, err));
    }
    deferred->results.save = err ? SAVE_REFUSED : SAVE_CONFIRMED;
    deferred->results.fits = c->fits;
    deferred_op_resume(deferred);
    handle_unref(h);
    core_unref(core, c->asked.node);
    acl_free(&c->acl);
    free(c->zeros);
    free(c->path);
    free(c);
}

/* ---- the trial ------------------------------------------------------------------------------- */

static void on_tried(void *arg, const struct zkc_result *result)
{
    struct check *c = arg;
    struct core *core = c->deferred->r.core;
    struct inode *node = c->asked.node;
    /* Only the first operation matters. The second always fails, if need be with ZNOAUTH. */
    bool has_results = result->rc == ZNOAUTH && result->results;
    int err = errno_from_zk(has_results ? result->results[0].err : result->rc);
    if (err != EACCES && err != EDQUOT && result->rc != ZINVALIDACL && !is_outage(err)) {
        core->accepted_acls |= find_doubts(core, &c->asked);
        inode_need_local(node)->tried_acls = (int64_t)node->stat.aversion + 1;
        err = 0;
    }
    check_end(c, err);
}

static void try_change(struct check *c, size_t size)
{
    struct core *core = c->deferred->r.core;
    bool creates = c->asked.perm == ZOO_PERM_CREATE;
    const struct ACL_vector *acl = new_acl_usual(core, c->path);
    if (c->asked.metadata.state == METADATA_VALID &&
        acl_with_metadata(acl, &c->asked.metadata, &c->acl) == 0) {
        acl = &c->acl;
    }
    size_t limit = core_value_limit(core, c->path);
    size_t used = MULTI_OVERHEAD_BYTES + core_path_bytes(core, c->path) +
                  (creates ? deferred_create_acl_bytes(acl) : 0);
    limit = limit > used ? limit - used : 0;
    size = size < limit ? size : limit;
    c->zeros = try_calloc(1, size + 1);
    if (!c->zeros) {
        check_end(c, ENOMEM);
        return;
    }
    const struct zkc_step steps[] = {
        { .type = creates ? ZKC_STEP_CREATE : ZKC_STEP_SET,
          .path = c->path,
          .data = c->zeros,
          .len = (int)size,
          .acl = c->acl.count > 0 ? &c->acl : NULL,
          .version = -1 },
        { .type = ZKC_STEP_CHECK, .path = c->path, .len = -1, .version = INT32_MAX },
    };
    zk_request_multi(core, steps, 2, NULL, on_tried, c);
}

/* ---- the question ---------------------------------------------------------------------------- */

static bool is_grant_uncertain(const struct check *c)
{
    const struct inode *node = c->asked.node;
    bool was_tried = inode_local(node)->tried_acls == (int64_t)node->stat.aversion + 1;
    return c->acl_rc == ZNOAUTH || ((node->perms & PERMS_GUESSED) && !was_tried);
}

/* Sets c->fits, and returns true if a quota seems to refuse the file, or cannot be read. */
static bool may_exceed_quota(struct check *c)
{
    const struct question *q = &c->asked;
    bool creates = q->perm == ZOO_PERM_CREATE;
    c->fits = INT64_MAX;
    if (c->room.rc == ZNOAUTH) {
        c->fits = (int64_t)q->size;
        return true;
    }
    if (c->room.rc != ZOK) {
        return false;
    }
    int64_t fits = c->room.bytes;
    if (fits != INT64_MAX && !creates) {
        fits += q->node->stat.dataLength;
    }
    if ((int64_t)q->size > fits) {
        return true; /* if the trial passes, the servers do not enforce the quota */
    }
    c->fits = fits;
    return creates && c->room.count <= 0;
}

static void ask_for_room(struct check *c);
static void ask(struct check *c);

static void decide(struct check *c)
{
    if (--c->pending > 0) {
        return;
    }
    /* A save that times out is read back and sent again, and so outlasts the replacement of a
     * silent leader. Its check must be as patient. */
    if (c->acl_rc == ZOPERATIONTIMEOUT && !c->is_repeated) {
        c->is_repeated = true;
        ask(c);
        return;
    }
    /* The event of a quota that was set before the question arrives before the answer. */
    if (c->acl_rc == ZOK && c->quota_changes != c->deferred->r.core->session.quota_changes) {
        ask_for_room(c);
        return;
    }
    int err = ops_acl_errno(c->deferred->r.core, c->asked.node, c->asked.perm, c->acl_rc);
    if (!err && c->room.rc != ZNONODE && c->room.rc != ZNOAUTH) {
        err = errno_from_zk(c->room.rc);
    }
    if (!err && may_lose_update(c)) {
        err = EIO; /* after ESTALE, the kernel would repeat an open, which would then succeed */
    }
    if (!err && may_exceed_quota(c)) {
        try_change(c, c->asked.size);
    } else if (!err && (is_grant_uncertain(c) || find_doubts(c->deferred->r.core, &c->asked))) {
        try_change(c, 0);
    } else {
        check_end(c, err);
    }
}

static void on_acl(void *arg, int rc)
{
    struct check *c = arg;
    c->acl_rc = rc;
    decide(c);
}

static void on_room(void *arg, struct quota_room room)
{
    struct check *c = arg;
    c->room = room;
    decide(c);
}

static void ask_for_room(struct check *c)
{
    struct core *core = c->deferred->r.core;
    c->pending++;
    c->quota_changes = core->session.quota_changes;
    quota_find_room(core, c->path, on_room, c);
}

static void ask(struct check *c)
{
    c->pending = 2;
    c->outdated_count = c->deferred->r.core->recheck->outdated_count;
    fetch_synced_perms(c->deferred->r.core, c->asked.node, on_acl, c);
    ask_for_room(c);
    decide(c);
}

static bool has_recent_answer(const struct core *core, const struct question *q, const char *path)
{
    int64_t confirmed_ms = inode_local(q->node)->confirmed_ms;
    bool is_append = q->handle && q->handle->writer.appends;
    /* After a refused write, the cached ACL is unreliable until it has been read again. */
    return !is_append && confirmed_ms > 0 && core->now.ms - confirmed_ms < REUSE_MS &&
           core->session.is_connected && is_granted(q) && !fetch_is_reading_perms(q->node) &&
           quota_is_ruled_out(core, path) && !find_doubts(core, q);
}

static bool defers(struct request *r, const struct op *op, struct question q, const char *path)
{
    struct core *core = r->core;
    if (r->results && r->results->save != SAVE_UNCHECKED) {
        return false;
    }
    if (has_recent_answer(core, &q, path)) {
        if (q.handle) {
            confirm(q.handle, INT64_MAX);
        }
        return false;
    }
    /* Programs do not expect EINTR from a write to a file, and would leave out its bytes. */
    struct deferred_op *deferred =
        deferred_op_new(r, op, op->kind == OP_WRITE ? REQUEST_STANDS : REQUEST_READS);
    if (deferred) {
        struct check *c = xmalloc(sizeof(*c));
        *c = (struct check){ .deferred = deferred, .asked = q, .path = xstrdup(path) };
        inode_ref(q.node);
        if (q.handle) {
            handle_ref(q.handle);
        }
        ask(c);
    }
    return true;
}

bool save_check_defers_open(struct request *r, const struct op *op, struct inode *node)
{
    size_t size = op->file.flags & O_TRUNC ? 0 : (size_t)node->stat.dataLength;
    return defers(r, op, (struct question){ .node = node, .perm = ZOO_PERM_WRITE, .size = size },
                  node->path);
}

bool save_check_defers_create(struct request *r, const struct op *op, struct inode *dir)
{
    char *path = name_join(dir->path, op->name);
    const struct question q = { .node = dir,
                                .perm = ZOO_PERM_CREATE,
                                .metadata = posix_for_new(r->core, op, dir) };
    bool is_deferred = defers(r, op, q, path);
    free(path);
    return is_deferred;
}

/* Returns true if the change needs no check, because it fails anyway, is never stored, or is stored
 * before the reply. A scratch file is stored by its rename, which reports the errors. */
static bool is_exempt(const struct handle *h, const struct op *op, size_t size)
{
    const struct core *core = h->core;
    if (h->ops || h->node->dead || size > handle_limit(h) || !handle_is_lock_in_order(h)) {
        return true;
    }
    if (memfile_is(h->inode)) {
        return !memfile_is_new(h->inode);
    }
    bool is_appended_at_once = h->draft.base == DRAFT_APPENDS && !core->session.is_connected;
    return op->kind == OP_WRITE &&
           (op->file.writepage || (op->file.flags & O_DSYNC) || is_appended_at_once);
}

bool save_check_defers_change(struct request *r, const struct op *op, struct handle *h, size_t size)
{
    if (h->writer.check == SAVE_REFUSED) {
        /* An appender loses only the refused bytes, and a truncation to 0 starts afresh. */
        if (h->draft.base == DRAFT_APPENDS) {
            handle_fail(h, (struct failure){ 0 });
        } else if (h->draft.error && op->kind == OP_WRITE) {
            reply_failed(r, draft_failure(&h->draft));
            return true;
        }
        h->writer.check = SAVE_UNCHECKED;
    }
    bool is_covered = h->writer.check == SAVE_CONFIRMED &&
                      ((int64_t)size <= h->writer.fits || !r->core->session.is_connected);
    if (is_covered || is_exempt(h, op, size)) {
        return false;
    }
    struct question q = { .node = h->node, .perm = ZOO_PERM_WRITE, .size = size, .handle = h };
    if (memfile_is_new(h->inode)) {
        q.node = h->inode->parent;
        q.perm = ZOO_PERM_CREATE;
    }
    return defers(r, op, q, h->node->path);
}

void save_check_note_open(const struct request *r, struct handle *h)
{
    if (!h->is_writable || !(h->node->perms & (unsigned)ZOO_PERM_WRITE)) {
        return;
    }
    if (r->results && r->results->save == SAVE_CONFIRMED) {
        confirm(h, r->results->fits);
    } else if (quota_is_ruled_out(h->core, h->node->path)) {
        confirm(h, INT64_MAX);
    }
}
