/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/unfinished.h"

#include <stdlib.h>

#include "client/base/errno_map.h"
#include "common/unfinished_mark.h"
#include "common/xalloc.h"
#include "fusefs/core/base/in_doubt.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"

enum { RETRY_MS = 200 };

/* ---- setting the mark ------------------------------------------------------------------------ */

struct marking {
    struct core *core;
    const char *path;
    const struct ACL_vector *acl; /* NULL for the ACL of new znodes */
    struct request *requester;
    zkc_done_fn done;
    void *arg;
};

static void create_unmarked(const struct marking *m)
{
    zk_request_create_with_acl(m->core, m->path, "", 0, m->acl, m->requester, m->done, m->arg);
}

static void on_marked(void *arg, const struct zkc_result *result)
{
    struct marking *m = arg;
    struct zkc_result created = { .rc = result->rc };
    if (result->rc == ZOK) {
        created.stat = result->results[UNFINISHED_VERSION].stat;
    }
    if (result->rc == ZNOAUTH && result->results && result->results[1].err == ZNOAUTH) {
        create_unmarked(m);
    } else {
        m->done(m->arg, &created);
    }
    free(m);
}

void unfinished_create(struct core *core, const char *path, const struct ACL_vector *acl,
                       struct request *requester, zkc_done_fn done, void *arg)
{
    const struct marking m = { core, path, acl->count > 0 ? acl : NULL, requester, done, arg };
    const struct zkc_step steps[1 + UNFINISHED_VERSION] = {
        { .type = ZKC_STEP_CREATE, .path = path, .data = "", .acl = m.acl },
        { .type = ZKC_STEP_SET, .path = path, .data = "", .version = -1 },
        { .type = ZKC_STEP_SET, .path = path, .data = "", .version = -1 },
    };
    if (MUTANT(MARK)) {
        create_unmarked(&m);
        return;
    }
    zk_request_multi(core, steps, 1 + UNFINISHED_VERSION, requester, on_marked,
                     xmemdup(&m, sizeof(m)));
}

void unfinished_adopt(struct inode *inode)
{
    inode_need_local(inode)->finish = FINISH_DUE;
}

/* ---- removing the mark ----------------------------------------------------------------------- */

struct finishing {
    struct core *core;
    struct inode *inode; /* referenced */
    done_fn done;        /* NULL once it has been called */
    void *arg;
};

static void call_done(struct finishing *f)
{
    done_fn done = f->done;
    f->done = NULL;
    if (done) {
        done(f->arg, ZOK);
    }
}

static void finishing_end(struct finishing *f)
{
    inode_need_local(f->inode)->finish = FINISH_NONE;
    call_done(f);
    core_unref(f->core, f->inode);
    free(f);
}

static void on_pause(void *arg, bool is_due);

static void try_later(struct finishing *f)
{
    zk_request_timer(f->core, RETRY_MS, on_pause, f);
    call_done(f);
}

static bool is_transient(int rc)
{
    return in_doubt_is_unknown(rc) || rc == ZKC_OFFLINE || rc == ZNOTREADONLY ||
           rc == ZTHROTTLEDOP || rc == ZSYSTEMERROR || rc == ZKC_NO_MEMORY;
}

static void on_set(void *arg, int rc)
{
    struct finishing *f = arg;
    inode_need_local(f->inode)->closing--;
    (is_transient(rc) ? try_later : finishing_end)(f);
}

static void send_set(struct finishing *f)
{
    inode_need_local(f->inode)->closing++;
    commit_value(f->core, f->inode, "", 0, UNFINISHED_VERSION, NULL, on_set, f);
}

static void on_read(void *arg, int rc)
{
    struct finishing *f = arg;
    if (is_transient(rc)) {
        try_later(f);
    } else if (rc == ZOK && inode_is_unfinished(f->inode)) {
        send_set(f);
    } else {
        finishing_end(f);
    }
}

/* After an outage the version proves little, since the name may have another znode by now. So each
 * further attempt reads the znode first. */
static void on_pause(void *arg, bool is_due)
{
    struct finishing *f = arg;
    struct core *core = f->core;
    if (!is_due || core->phase != CORE_SERVING || f->inode->dead) {
        finishing_end(f);
    } else if (!core->session.is_connected || core->session.is_read_only) {
        try_later(f);
    } else {
        fetch_value(core, f->inode, on_read, f);
    }
}

bool unfinished_is_due(const struct inode *inode)
{
    const struct inode_local_writes *local = inode_local(inode);
    /* After a takeover, or a create whose reply was lost, the Stat may not be known yet. */
    bool may_be_marked = inode->stat_known ? inode_is_unfinished(inode) : !inode->dead;
    return local->finish == FINISH_DUE && may_be_marked && !local->write_error &&
           !local->save_error && !MUTANT(FINISH);
}

/* Returns true if the handle's save removes the mark, or has failed. */
static bool has_saved(const struct handle *h)
{
    return h->draft.error || handle_has_unstored(h);
}

bool unfinished_is_due_at_close(const struct handle *h)
{
    return h->is_writable && open_files_of(h->inode)->writers == 1 && !has_saved(h) &&
           unfinished_is_due(h->inode);
}

void unfinished_finish(struct core *core, struct inode *inode, done_fn done, void *arg)
{
    struct finishing *f = xmalloc(sizeof(*f));
    *f = (struct finishing){ core, inode_ref(inode), done, arg };
    inode_need_local(inode)->finish = FINISH_BEGUN;
    bool is_current = core->session.is_connected && inode->stat_known;
    (is_current ? send_set : try_later)(f);
}

void unfinished_finish_if_closed(struct core *core, struct inode *inode)
{
    if (open_files_of(inode)->writers == 0 && unfinished_is_due(inode) &&
        core->phase != CORE_CLOSED) {
        unfinished_finish(core, inode, NULL, NULL);
    }
}

void unfinished_note_released(const struct handle *h)
{
    if (inode_local(h->inode)->finish == FINISH_DUE && has_saved(h)) {
        inode_need_local(h->inode)->finish = FINISH_LEFT;
        dirty_note(&h->inode->dirty);
    }
    unfinished_finish_if_closed(h->core, h->inode);
}
