/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/deferred_create.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/acl_metadata.h"
#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "client/base/acl_text.h"
#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/in_doubt.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/append_writeback.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/commit_acl.h"
#include "fusefs/core/file/compat_hooks.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/file/posix.h"
#include "fusefs/core/file/writeback_timer.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/read/wait_queue.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

enum { RECHECK_MS = 100, RETRY_MS = 10000, TRIES_MAX = 10 };

struct deferred_create {
    struct core *core;
    struct inode *inode; /* referenced once it is sent */
    bool is_sent;
    bool is_new;              /* see memfile.is_new */
    int flags;                /* of a new file: those of its open(2) */
    char *path;               /* owned; where the znode is being made */
    struct value *value;      /* counted; what it gets, or has been found with */
    uint64_t changes;         /* memfile.changes of that */
    struct ACL_vector acl;    /* owned; what it gets; empty: that of new znodes */
    struct metadata metadata; /* what it gets, if that is valid */
    bool is_rival_unlike;     /* the znode that was read back has other metadata */
    bool has_acl;             /* it is known what it gets */
    bool is_strange;          /* the znode's Stat or ACL is not known */
    bool sets;                /* another client has created a znode of that name */
    bool owes_acl;            /* acl is yet to be set, since no create has had it */
    struct in_doubt_write change;
    int tries;
    struct list waiters; /* see wait_queue.h */
};

void deferred_creates_init(struct deferred_creates *all)
{
    list_init(&all->files);
    list_init(&all->control);
}

/* Whether the bytes go into another client's znode. Protected bytes replace it instead, so that their ACL applies. */
static bool keeps_znode(const struct deferred_create *b)
{
    return b->sets && !perms_follow_bytes(b->core, &b->acl) && b->metadata.state != METADATA_VALID;
}

/* ---- the znode is there ------------------------------------------------------------------------------------------------ */

/* Who has the file open and is going to close it: what has been written meanwhile is stored with what he writes next. */
static bool is_writing(const struct handle *h)
{
    return h->is_writable && !h->writer.is_flushed;
}

/* Gives the writer what the file's bytes are written over. That is nothing, unless he has left a new file's length to the znode,
 * which has this Stat. False without memory. */
static bool prepare_writer(const struct deferred_create *b, struct handle *h,
                           const struct Stat *stat)
{
    if (!b->is_new || !stat || b->inode->memfile->has_own_length) {
        return handle_truncate(h, 0) == 0;
    }
    struct value *there = value_new(b->value->bytes, b->value->len, stat->mzxid, stat->version);
    handle_start_new(h, there);
    value_unref(there);
    return handle_make_private(h) == 0;
}

/* Gives what is in the file to its writer, to be stored with what he writes next. False: there is none, or no memory. */
static bool hand_to_writer(const struct deferred_create *b, const struct Stat *stat)
{
    const struct memfile *s = b->inode->memfile;
    struct handle *h = handle_find(b->inode, is_writing);
    if (h && h->writer.sticky_error && !h->writer.is_append) {
        return true; /* its close reports the error, and stores nothing */
    }
    bool has_it = h && (h->writer.is_append || prepare_writer(b, h, stat)) &&
                  (s->len == 0 || handle_write(h, s->data, s->len, 0) == 0);
    if (has_it) {
        append_writeback_note(h);
    }
    return has_it;
}

/* Returns the value for a file that has no writer left, with the version that it may replace; NULL without memory. Without
 * O_TRUNC, a new file's bytes are applied to those of the znode, which has this Stat. */
static struct value *final_value(const struct deferred_create *b, const struct Stat *stat)
{
    const struct memfile *s = b->inode->memfile;
    if (!b->is_new || !stat || s->has_own_length) {
        return value_new(s->data, s->len, 0, -1);
    }
    size_t at = s->appends ? b->value->len : 0;
    struct value *v = value_alloc(at + s->len > b->value->len ? at + s->len : b->value->len);
    if (v) {
        memcpy(v->bytes, b->value->bytes, b->value->len);
        memcpy(v->bytes + at, s->len > 0 ? s->data : "", s->len);
        v->version = stat->version;
    }
    return v;
}

/* Takes out of the file what the znode has not got: bytes that were written since (*newer; else NULL), and an ACL. False without
 * memory. */
static bool take_rest(struct deferred_create *b, const struct Stat *stat, struct value **newer)
{
    struct memfile *s = b->inode->memfile;
    if (s->changes != b->changes && !hand_to_writer(b, stat)) {
        *newer = final_value(b, stat);
        if (!*newer) {
            return false;
        }
    }
    b->owes_acl =
        memfile_has_own_acl(s) && (keeps_znode(b) || !acl_has_same_grants(&s->acl, &b->acl));
    if (b->owes_acl) {
        acl_free(&b->acl);
        b->acl = acl_take(&s->acl);
        b->is_strange = true;
    }
    return true;
}

/* Has the inode show the znode from now on. */
static void become_znode(struct deferred_create *b, const struct Stat *stat)
{
    struct core *core = b->core;
    struct inode *inode = b->inode;
    struct inode *dir = inode->parent;
    char *name = xstrdup(inode_name(inode));
    memfile_end(&core->cache.table, inode);
    if (b->is_strange) {
        cache_renamed(&core->cache, inode, dir, name);
        if (stat) {
            cache_learn_stat(&core->cache, inode, stat, core->now.ms);
        }
    } else {
        cache_forget(&core->cache, inode);
        cache_created(&core->cache, dir, name, stat, INODE_FILE);
        cache_learn_value(&core->cache, inode, stat, b->value->bytes, (int)b->value->len,
                          core->now.ms);
        list_for_each (l, &inode->open.handles) {
            handle_start_new(list_entry(l, struct handle, link), inode->value);
        }
        refetch_note_own(core, inode, dir);
    }
    if (inode->open.read_early && !inode->dead && !handle_find(inode, handle_has_unstored)) {
        inode->open.read_early = false; /* a local reader found the file empty */
        core->cache.on_change(core, CHANGE_DATA, inode);
    }
    free(name);
}

/* ---- its end ----------------------------------------------------------------------------------------------------------- */

static void create_free(struct deferred_create *b, int rc)
{
    wait_queue_wake(&b->waiters, rc);
    core_unref(b->core, b->inode);
    value_unref(b->value);
    acl_free(&b->acl);
    free(b->path);
    free(b);
}

static void on_shown(void *arg, int rc)
{
    (void)rc; /* it is stored; what it shows is otherwise learned at the next look */
    create_free(arg, ZOK);
}

static void on_acl_stored(void *arg, int err)
{
    struct deferred_create *b = arg;
    if (err) {
        action_log(b->core, LOG_ERROR, "scratch",
                   "cannot set the ACL of a stored scratch file path=%s: %s", b->path,
                   strerror(err));
    }
    fetch_node(b->core, b->inode, on_shown, b);
}

/* The ACL comes behind the bytes, which it may forbid to write. */
static void on_newer_stored(void *arg, int rc)
{
    struct deferred_create *b = arg;
    if (rc != ZOK) {
        action_log(b->core, LOG_ERROR, "scratch",
                   "cannot store the latest write to a scratch file path=%s: %s", b->path,
                   strerror(errno_from_zk(rc)));
    }
    if (b->owes_acl) {
        commit_acl(b->core, b->inode, &b->acl, false, NULL, on_acl_stored, b);
    } else {
        fetch_node(b->core, b->inode, on_shown, b);
    }
}

static void end_created(struct deferred_create *b, const struct Stat *stat)
{
    struct value *newer = NULL;
    if (b->inode->memfile && !take_rest(b, stat, &newer)) {
        writeback_timer_schedule(
            b->core, RECHECK_MS); /* it stays in memory, and finds its znode at the next try */
        create_free(b, ZKC_NO_MEMORY);
        return;
    }
    if (b->inode->memfile) {
        become_znode(b, stat);
    }
    if (newer) {
        commit_value(b->core, b->inode, newer->bytes, (int)newer->len, newer->version, NULL,
                     on_newer_stored, b);
        value_unref(newer);
    } else if (b->is_strange) {
        on_newer_stored(b, ZOK);
    } else {
        create_free(b, ZOK);
    }
}

/* A scratch file stays as it was. A new file is none after all, which its writer is told when he closes it. */
static void note_refused(struct core *core, struct memfile *s, int rc)
{
    struct inode *inode = s->inode;
    if (s->is_new) {
        memfile_drop(core, inode, errno_from_zk(rc));
        cache_learn_gone(&core->cache, inode);
        return;
    }
    if (s->retry_ms == 0) {
        action_log(core, LOG_WARN, "scratch",
                   "cannot store a scratch file; it stays in memory only path=%s: %s", inode->path,
                   strerror(errno_from_zk(rc)));
    }
    s->retry_ms = core->now.ms + RETRY_MS;
}

static void create_end(struct deferred_create *b, int rc, const struct Stat *stat)
{
    struct core *core = b->core;
    struct inode *inode = b->inode;
    rc = in_doubt_failure(&b->change, rc);
    core->creates.count--;
    core->creates.in_flight--;
    if (inode->memfile) {
        inode->memfile->create = NULL;
        list_remove(&inode->memfile->link); /* pending creates come first */
        list_push_back(&core->creates.files, &inode->memfile->link);
    }
    if (rc == ZOK && !inode->dead && strcmp(inode->path, b->path) == 0) {
        end_created(b, stat);
        return;
    }
    if (rc == ZOK) {
        /* Deleted, or in another place, since. Without an answer the bytes stay, which is the lesser evil. */
        zk_request_delete(core, b->path, stat ? stat->version : 0, NULL, NULL, NULL);
    } else if (inode->memfile && !inode->dead) {
        note_refused(core, inode->memfile, rc);
        if (b->is_strange || b->change.was_in_doubt) { /* a znode may have its name */
            refetch_successor(core, inode->parent, inode_name(inode));
        }
    }
    writeback_timer_schedule(core, RECHECK_MS); /* the file may be in memory still */
    create_free(b, rc);
}

/* ---- the create -------------------------------------------------------------------------------------------------------- */

static void try_store(struct deferred_create *b);

/* Another client has created the new file first. If the writer has changed anything, it writes that znode as an existing
 * file. */
static void end_lost_race(struct deferred_create *b, const struct zkc_result *found)
{
    const struct memfile *s = b->inode->memfile;
    b->changes -= s && (s->has_own_length || deferred_create_is_written(b->inode));
    value_unref(b->value);
    b->value = value_new(found->value, (size_t)found->value_len, 0, 0);
    create_end(b, b->value ? ZOK : ZKC_NO_MEMORY, found->stat);
}

/* Goes on with a znode that has the name. is_ours: it is the one that was to be made. */
static void take_found(struct deferred_create *b, const struct zkc_result *found, bool is_ours)
{
    if (!found->value || found->stat->numChildren > 0) {
        create_end(b, ZNODEEXISTS, NULL);
    } else if (b->is_rival_unlike && b->is_new) {
        create_end(b, ZNOAUTH, NULL); /* the kernel has not checked the writer against that mode */
    } else if (is_ours && !b->is_rival_unlike) {
        create_end(b, ZOK, found->stat);
    } else if (!b->is_new) {
        b->sets = true;
        try_store(b);
    } else if (b->change.was_in_doubt && b->value->len > 0) {
        /* Its bytes may have been there, and must not be stored twice. */
        create_end(b, ZSYSTEMERROR, NULL);
    } else {
        end_lost_race(b, found);
    }
}

static void on_rival_acl(void *arg, const struct zkc_result *result)
{
    struct deferred_create *b = arg;
    b->is_rival_unlike =
        result->rc != ZOK || !posix_is_equivalent(b->core, acl_metadata(result->acl), b->metadata);
}

/* Takes the answer to the create, to the setData in its place, or to the look behind either. */
static void on_answer(void *arg, const struct zkc_result *result)
{
    struct deferred_create *b = arg;
    bool is_read_back = b->change.is_reading_back;
    int rc = in_doubt_step(&b->change, result->rc, result->stat, result->value, result->value_len);
    b->is_strange = b->is_strange || is_read_back;
    if (rc == IN_DOUBT_READ_BACK) {
        if (b->metadata.state == METADATA_VALID) {
            zk_request_get_acl(b->core, b->path, 0, on_rival_acl, b);
        }
        zk_request_get(b->core, b->path, 0, on_answer, b);
    } else if (is_read_back && result->rc == ZOK) {
        take_found(b, result, rc == ZOK);
    } else if (rc == IN_DOUBT_RESEND || (rc == ZNONODE && b->sets)) {
        b->sets = false;
        try_store(b);
    } else {
        create_end(b, rc, result->stat);
    }
}

/* A copy is not for more eyes than the original. */
static void on_origin_acl(void *arg, const struct zkc_result *result)
{
    struct deferred_create *b = arg;
    int rc = result->rc == ZOK       ? perms_copy_acl(result->acl, &b->acl)
             : result->rc == ZNONODE ? ZOK
                                     : result->rc;
    b->has_acl = rc == ZOK;
    if (rc == ZOK) {
        try_store(b);
    } else {
        create_end(b, rc, NULL);
    }
}

/* Asks for the ACL of the file that this one is a copy of, by its name. False: there is none. */
static bool read_origin_acl(struct deferred_create *b)
{
    char *name = b->core->compat->scratch_origin(inode_name(b->inode));
    if (!name) {
        return false;
    }
    char *path = name_join(b->inode->parent->path, name);
    zk_request_get_acl(b->core, path, 0, on_origin_acl, b);
    free(path);
    free(name);
    return true;
}

static void send_create(struct deferred_create *b)
{
    if (b->acl.count == 0 && !b->sets) {
        zk_request_create_mode(b->core, b->path, b->value->bytes, (int)b->value->len, &b->metadata,
                               ZOO_PERSISTENT, -1, NULL, on_answer, b);
        return;
    }
    const struct ACL_vector *grants = b->acl.count > 0 ? &b->acl : b->core->new_acl;
    if (b->metadata.state == METADATA_VALID &&
        acl_with_metadata(grants, &b->metadata, &b->acl) != 0) {
        create_end(b, ZKC_NO_MEMORY, NULL);
        return;
    }
    const struct zkc_step steps[] = {
        { .type = ZKC_STEP_DELETE, .path = b->path, .len = -1, .version = -1 },
        { .type = ZKC_STEP_CREATE,
          .path = b->path,
          .data = b->value->bytes,
          .len = (int)b->value->len,
          .acl = &b->acl },
    };
    b->is_strange = true;
    zk_request_multi(b->core, b->sets ? steps : steps + 1, b->sets ? 2 : 1, NULL, on_answer, b);
}

size_t deferred_create_acl_bytes(const struct ACL_vector *acl)
{
    size_t bytes = 8;
    for (int i = 0; i < acl->count; i++) {
        bytes += 12 + strlen(acl->data[i].id.scheme) + strlen(acl->data[i].id.id);
    }
    return bytes;
}

static bool has_failed(const struct handle *h)
{
    return h->writer.sticky_error != 0;
}

/* Takes what is to be sent: ZOK, ZNONODE if the file is gone, or why it cannot be. */
static int take_bytes(struct deferred_create *b)
{
    const struct memfile *s = b->inode->memfile;
    free(b->path);
    b->path = xstrdup(b->inode->path);
    value_unref(b->value);
    b->value = NULL;
    if (!s || b->inode->dead) {
        return ZNONODE;
    }
    if (s->is_new && handle_find(b->inode, has_failed)) {
        return ZSYSTEMERROR;
    }
    if (s->acl.count > 0) {
        int rc = memfile_copy_acl(s, &b->acl);
        b->has_acl = rc == ZOK;
        if (rc != ZOK) {
            return rc;
        }
    }
    size_t limit = core_value_limit(b->core, b->path);
    if (s->len > limit) {
        return ZKC_TOO_LARGE;
    }
    size_t acl_bytes = deferred_create_acl_bytes(b->acl.count ? &b->acl : b->core->new_acl);
    b->metadata = b->inode->metadata.stored;
    acl_bytes += b->metadata.state == METADATA_VALID ? METADATA_ENTRY_BYTES : 0;
    bool is_whole = (keeps_znode(b) || s->len + acl_bytes <= limit) &&
                    (!s->is_new || s->is_complete || s->len == 0);
    b->value = is_whole ? memfile_value(b->inode) : value_new("", 0, 0, 0);
    b->changes = is_whole ? s->changes : s->changes - 1; /* the bytes follow */
    return b->value ? ZOK : ZKC_NO_MEMORY;
}

static void try_store(struct deferred_create *b)
{
    int rc = ++b->tries > TRIES_MAX ? ZSYSTEMERROR : take_bytes(b);
    if (rc != ZOK) {
        create_end(b, rc, NULL);
        return;
    }
    b->change.bytes = b->value->bytes;
    b->change.len = (int)b->value->len;
    if (keeps_znode(b)) {
        zk_request_set(b->core, b->path, b->value->bytes, (int)b->value->len, -1, NULL, on_answer,
                       b);
    } else if (b->has_acl || !read_origin_acl(b)) {
        send_create(b);
    }
}

static struct deferred_create *create_new(struct core *core, struct inode *inode)
{
    struct deferred_create *b = xcalloc(1, sizeof(*b));
    struct memfile *s = inode->memfile;
    b->core = core;
    b->inode = inode;
    b->is_new = b->has_acl = s->is_new;
    b->change = (struct in_doubt_write){ .kind = IN_DOUBT_CREATE,
                                         .has_forerunner = !b->is_new,
                                         .reads_rival = b->is_new };
    list_init(&b->waiters);
    s->create = b;
    core->creates.count++;
    list_remove(&s->link); /* pending creates come first */
    list_push_front(&core->creates.files, &s->link);
    return b;
}

static bool depends_on_acl(const struct core *core, const struct inode *dir, int flags)
{
    bool writes = (flags & O_ACCMODE) != O_RDONLY && !(flags & (O_EXCL | O_DSYNC));
    return writes && !dir->dead && core->session.is_connected && !core->session.is_read_only;
}

bool deferred_create_is_allowed(const struct core *core, const struct inode *dir, int flags)
{
    return depends_on_acl(core, dir, flags) && dir->perms_known &&
           (dir->perms & (unsigned)ZOO_PERM_CREATE);
}

bool deferred_create_needs_acl(const struct core *core, const struct inode *dir, int flags)
{
    return depends_on_acl(core, dir, flags) && !dir->perms_known;
}

void deferred_create_add(struct core *core, struct inode *inode, int flags)
{
    inode->memfile->is_new = true;
    inode->memfile->has_own_length = flags & O_TRUNC;
    inode->memfile->appends = flags & O_APPEND;
    create_new(core, inode)->flags = flags;
}

void deferred_create_resume(struct core *core, struct inode *inode, int flags, bool was_sent)
{
    struct deferred_create *b = create_new(core, inode);
    b->flags = flags;
    b->change.was_in_doubt = was_sent;
    if (was_sent) {
        deferred_create_start(core, inode, NULL, NULL);
    }
}

int deferred_create_flags(const struct memfile *s)
{
    return s->create ? s->create->flags : 0;
}

/* Whether the operation asks where the file ends, or moves that. */
static bool is_about_end(const struct op *op, int flags)
{
    if (op->kind == OP_SETATTR) {
        return (op->flags & FUSE_SET_ATTR_SIZE) && op->attr.st_size > 0;
    }
    /* The kernel names the descriptor for lseek(2). Many who only write call fstat(2), and not for the size. */
    return op->kind == OP_GETATTR && (op->has_file || (flags & O_ACCMODE) == O_RDWR);
}

bool deferred_create_is_forced_by(const struct inode *inode, const struct op *op)
{
    const struct memfile *s = inode->memfile;
    bool cannot_write =
        op->has_file && (op->file.fh == HANDLE_HELPER_FH ||
                         !handle_from_fh(s->create->core, op->file.fh)->is_writable);
    if (!s->is_new || s->has_own_length || cannot_write) {
        return false;
    }
    if (op->kind == OP_WRITE) {
        return !s->appends && (size_t)op->offset > s->len; /* it leaves a gap */
    }
    return !deferred_create_is_written(inode) &&
           (op->kind == OP_READ || (!s->appends && is_about_end(op, s->create->flags)));
}

bool deferred_create_is_written(const struct inode *inode)
{
    return inode->memfile->changes > 1; /* the first was its beginning */
}

void deferred_create_cancel(struct deferred_create *b)
{
    if (!b->is_sent) {
        b->core->creates.count--;
        free(b);
    }
}

void deferred_create_start(struct core *core, struct inode *inode, done_fn done, void *arg)
{
    struct memfile *s = inode->dead ? NULL : inode->memfile;
    if (!s) {
        if (done) {
            done(arg, inode->dead ? ZNONODE : ZOK);
        }
        return;
    }
    struct deferred_create *b = s->create ? s->create : create_new(core, inode);
    wait_queue_add(&b->waiters, done, arg);
    if (!b->is_sent) {
        b->is_sent = true;
        core->creates.in_flight++;
        inode_ref(inode);
        try_store(b);
    }
}

void deferred_create_complete(struct core *core, struct inode *inode, done_fn done, void *arg)
{
    inode->memfile->is_complete = true;
    deferred_create_start(core, inode, done, arg);
}

bool deferred_create_is_sent(const struct inode *inode)
{
    return inode->memfile->create && inode->memfile->create->is_sent;
}

void deferred_create_note_stored(struct core *core, struct inode *inode, uint64_t changes,
                                 struct ACL_vector *take_acl)
{
    if (inode->memfile->create) {
        return; /* which finds the znode */
    }
    struct deferred_create *b = create_new(core, inode_ref(inode));
    b->is_sent = b->is_strange = true;
    core->creates.in_flight++;
    b->path = xstrdup(inode->path);
    b->changes = changes;
    b->acl = acl_take(take_acl);
    create_end(b, ZOK, NULL);
}

/* ---- when -------------------------------------------------------------------------------------------------------------- */

bool deferred_create_is_waiting(const struct memfile *s)
{
    bool waits_for_close = s->is_new && s->create && !(s->appends && s->len > 0);
    return !waits_for_close && !deferred_create_is_sent(s->inode) && !s->holder && !s->inode->dead;
}

static int64_t due_in_ms(const struct core *core, struct memfile *s)
{
    if (s->is_new) {
        return s->made_ms + APPEND_WRITEBACK_MS - core->now.ms;
    }
    return core->compat->scratch_due_in_ms(s, core->now.ms);
}

static bool is_untried(const struct memfile *s)
{
    return deferred_create_is_waiting(s) && s->retry_ms == 0;
}

void deferred_create_start_due(struct core *core)
{
    list_for_each_safe (l, next, &core->creates.files) {
        struct memfile *s = list_entry(l, struct memfile, link);
        bool is_serving = core->phase == CORE_SERVING;
        if (!(is_serving ? deferred_create_is_waiting(s) : is_untried(s))) {
            continue;
        }
        int64_t left_ms = is_serving ? due_in_ms(core, s) : 0;
        if (left_ms <= 0 && s->appends && s->len > 0 && s->data[s->len - 1] == '\n') {
            deferred_create_complete(core, s->inode, NULL, NULL);
        } else if (left_ms <= 0) {
            deferred_create_start(core, s->inode, NULL, NULL);
        } else {
            writeback_timer_schedule(core, left_ms);
        }
    }
}

struct inode *deferred_create_find_untried(struct core *core)
{
    list_for_each (l, &core->creates.files) {
        const struct memfile *s = list_entry(l, struct memfile, link);
        if (is_untried(s)) {
            return s->inode;
        }
    }
    return NULL;
}
