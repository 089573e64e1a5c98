/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ops/lock_directory.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/core/compat/names.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/file/writeback_timer.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/zk_request.h"

enum { RETRY_MS = 200 };

/* Given the path NAME.lock, returns the cached inode of the file NAME, or NULL. */
static const struct inode *find_file(const struct core *core, const char *path)
{
    char *name = names_locked_path(path);
    const struct inode *file = name ? core_find_path(core, name) : NULL;
    free(name);
    return file;
}

bool lock_directory_guards_open_file(const struct core *core, const char *path)
{
    const struct inode *file = find_file(core, path);
    return file && inode_is_open(file);
}

/* ---- storing data before a lock directory is removed ----------------------------------------- */

struct unlock {
    struct request *r;
    const char *path;
    struct handle *writer; /* the handle whose changes are being stored, or NULL */
    int rc;                /* the result of storing the locked file */
    done_fn done;
    void *arg;
};

static void end_unlock(void *arg)
{
    struct unlock *u = arg;
    u->done(u->arg, u->rc);
    free(u);
}

/* Stores the complete appended lines of all files before a directory is removed. Releasing a lock
 * requires this, and a program may be using any directory as a lock. The lines are not stored if no
 * server is connected, or if storing the locked file has failed. */
static void store_lines(struct unlock *u)
{
    if (u->r->core->session.is_connected && u->rc == ZOK) {
        append_writeback_flush(u->r->core, end_unlock, u);
    } else {
        end_unlock(u);
    }
}

/* Returns a handle of the locked file that has unstored changes from the thread that is removing
 * the lock directory, or NULL. Such a handle can exist because SQLite keeps its database open, and
 * does not always call fsync after its last write. Two callers with unknown thread ids are treated
 * as the same thread. */
static struct handle *find_locked_writer(const struct unlock *u)
{
    const struct inode *file = find_file(u->r->core, u->path);
    if (!file) {
        return NULL;
    }
    list_for_each (l, &open_files_of(file)->handles) {
        struct handle *h = list_entry(l, struct handle, link);
        if (handle_has_unstored(h) && h->writer.thread == u->r->thread) {
            return h;
        }
    }
    return NULL;
}

/* Marks a handle as failed, as if it had lost a lock, because its changes cannot be stored.
 * Otherwise SQLite with synchronous=off would keep committing changes that are never stored. It
 * would also write a journal for its outdated version, which the next lock holder would replay over
 * the current database. A handle that only appends is not marked, because appends do not depend on
 * a version and are retried. */
static void fail_writer(struct handle *h)
{
    if (h->draft.base != DRAFT_APPENDS) {
        enum cause cause = h->draft.error ? h->draft.cause : CAUSE_LOCK_DIRECTORY;
        handle_fail(h, (struct failure){ ESTALE, cause });
        handle_lose_lock(h, cause);
        dirty_note(&h->dirty);
    }
}

static bool is_refusal(int rc)
{
    return rc == ZBADVERSION || rc == ZNOAUTH || rc == ZKC_TOO_LARGE || errno_from_zk(rc) == EDQUOT;
}

/* Continues the removal of a lock directory after an attempt to store the locked file. As with
 * flock, the lock is released even if storing failed. The data then stays in the handle, whose
 * close reports the error. */
static void on_locked_file_stored(void *arg, int rc)
{
    struct unlock *u = arg;
    if (rc != ZOK) {
        struct failure failure = failure_from_create(rc);
        if (u->writer) {
            failure.cause = u->writer->commit.cause;
        }
        action_log_failure(u->r->core, LOG_WARN, "commit", failure,
                           "path=%s is removed, but the changes made under it are not stored",
                           u->path);
    }
    if (u->writer && is_refusal(rc)) {
        fail_writer(u->writer);
    }
    u->rc = rc;
    store_lines(u);
}

static void store_locked_file(struct unlock *u, struct handle *h)
{
    if (h->inode->memfile && h->inode->memfile->create) {
        deferred_create_complete(u->r->core, h->inode, on_locked_file_stored, u);
    } else if (h->draft.error) {
        fail_writer(h);
        store_lines(u);
    } else {
        u->writer = h;
        commit_before(h, u->r, on_locked_file_stored, u);
    }
}

void lock_directory_store_first(struct request *r, const char *path, done_fn done, void *arg)
{
    struct unlock *u = xmalloc(sizeof(*u));
    *u = (struct unlock){ .r = r, .path = path, .done = done, .arg = arg };
    struct handle *writer = find_locked_writer(u);
    if (writer) {
        store_locked_file(u, writer);
    } else {
        store_lines(u);
    }
}

/* ---- completing a removal whose outcome is unknown ------------------------------------------- */

struct removal {
    struct core *core;
    char *path; /* owned */
    int64_t czxid;
};

static void end_removal(struct removal *m, bool is_gone)
{
    if (!is_gone) {
        action_log(m->core, LOG_WARN, "lock",
                   "path=%s may remain although its holder has removed it; remove it if no host "
                   "holds that lock",
                   m->path);
    }
    free(m->path);
    free(m);
}

static void look(void *arg, bool is_due);

static void on_deleted(void *arg, const struct zkc_result *result)
{
    struct removal *m = arg;
    int rc = result->rc;
    if (rc == ZOK || rc == ZNONODE) {
        end_removal(m, true);
    } else if (rc == ZNOAUTH || rc == ZNOTEMPTY || m->core->phase != CORE_SERVING) {
        end_removal(m, false);
    } else {
        zk_request_timer(m->core, RETRY_MS, look, m);
    }
}

static void on_looked(void *arg, const struct zkc_result *result)
{
    struct removal *m = arg;
    if (result->rc != ZOK) {
        on_deleted(m, result);
    } else if (result->stat->czxid != m->czxid) {
        end_removal(m, true);
    } else {
        zk_request_delete(m->core, m->path, -1, NULL, on_deleted, m);
    }
}

/* Checks whether the lock's znode still exists. The check waits for a writable server, because a
 * read-only server may not show a delete that it has already logged. */
static void look(void *arg, bool is_due)
{
    struct removal *m = arg;
    struct core *core = m->core;
    if (!is_due || core->phase != CORE_SERVING) {
        end_removal(m, false);
    } else if (!core->session.is_connected || core->session.is_read_only) {
        zk_request_timer(core, RETRY_MS, look, m);
    } else {
        zk_request_exists(core, m->path, 0, on_looked, m);
    }
}

static struct removal *new_removal(struct core *core, const char *path, int64_t czxid)
{
    struct removal *m = xmalloc(sizeof(*m));
    *m = (struct removal){ core, xstrdup(path), czxid };
    return m;
}

void lock_directory_finish_removal(struct core *core, const char *path, int64_t czxid)
{
    look(new_removal(core, path, czxid), true);
}

static void on_creators_signals(void *arg, const struct proc_query *p)
{
    if (p->found == CALLER_DIES) {
        look(arg, true);
    } else {
        end_removal(arg, true);
    }
}

void lock_directory_remove_if_abandoned(const struct request *r, const char *path, int64_t czxid)
{
    struct removal *m = new_removal(r->core, path, czxid);
    if (r->is_given_up) {
        look(m, true);
    } else {
        action_proc_query(r->core,
                          (struct proc_query){ .kind = PROC_QUERY_SIGNALS, .thread = r->thread },
                          on_creators_signals, m);
    }
}
