/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/commit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "fusefs/core/base/in_doubt.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/commit_sm.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/read/wait_queue.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/watch_state.h"

struct commit {
    struct core *core;
    struct commit_sm sm;
    struct list link;          /* in handle->commit.waiters, then in node->open.appends */
    struct request *requester; /* whose it is; NULL: nobody's */
    bool is_flush;             /* the requester waits for nothing else */
    done_fn done;              /* may be NULL */
    void *arg;
    struct inode *node;    /* referenced */
    struct handle *handle; /* referenced; what has been written through it; NULL: see edit */
    size_t sent;           /* how much of its data is in this setData */
    commit_edit_fn edit;   /* makes the value; NULL: it is given */
    int64_t param;
    bool is_announced;   /* watchers of the inode do not know */
    struct value *value; /* counted, nobody else's until it is there; NULL: null data */
    char *path;          /* owned */
    char *guard;         /* owned; only while this znode exists; NULL: in any case */
};

/* ---- the setData ------------------------------------------------------------------------------------------------------- */

/* Makes the value of what the handle has, behind what is there if it is an append. */
static int take_written(struct commit *c)
{
    struct handle *h = c->handle;
    const struct value *base = h->writer.is_append ? c->node->value : NULL;
    const struct value *replaced = base || h->writer.any_version ? base : h->value; /* NULL: any */
    size_t at = base ? base->len : 0;
    if ((base || h->lock.guard) && at + h->writer.len > handle_limit(h)) {
        return ZKC_TOO_LARGE; /* or it was locked after it had been written */
    }
    c->sent = c->sm.only_adds ? handle_appended_lines(h) : h->writer.len;
    c->value = value_alloc(at + c->sent);
    if (!c->value) {
        return ZKC_NO_MEMORY;
    }
    if (base) {
        memcpy(c->value->bytes, base->bytes, at);
    }
    if (c->sent > 0) {
        memcpy(c->value->bytes + at, h->writer.data, c->sent);
    }
    h->writer.is_dirty = c->sent < h->writer.len;
    c->sm.change.version = replaced ? replaced->version : -1;
    return ZOK;
}

/* Whether the setData can be sent: ZOK, or why not. */
static int prepare(struct commit *c)
{
    struct inode *node = c->node;
    int rc = c->handle ? take_written(c) : ZOK;
    if (c->edit) {
        c->value = c->edit(node->value, c->param);
        c->sm.change.version = node->value->version;
        rc = c->value ? ZOK : ZKC_NO_MEMORY;
    }
    if (rc != ZOK) {
        return rc;
    }
    free(c->path); /* of an earlier try */
    free(c->guard);
    c->path = xstrdup(node->path);
    c->guard = c->handle && c->handle->lock.guard ? xstrdup(c->handle->lock.guard) : NULL;
    c->sm.change = (struct in_doubt_write){ .kind = IN_DOUBT_SET,
                                            .version = c->sm.change.version,
                                            .mzxid = node->stat_known ? node->stat.mzxid : 0,
                                            .bytes = c->value ? c->value->bytes : NULL,
                                            .len = c->value ? (int)c->value->len : -1 };
    node->local.writing++;
    if (node->kind == INODE_DIR && node->stat.cversion == 0 && c->value) {
        node->dir.is_pinned = true; /* a copy sets a directory's data before it creates children */
    }
    return ZOK;
}

/* Has the handle go on from the version that it has just written. */
static void adopt_written(struct handle *h, size_t sent)
{
    if (h->node->value) {
        value_unref(h->value);
        h->value = value_ref(h->node->value);
    }
    if (h->writer.is_at_end && h->writer.len == sent && !h->writer.is_dirty) {
        h->writer.is_append = true; /* as it was opened: what others add from now on stays */
        h->writer.is_at_end = false;
        h->writer.any_version = false;
    }
    if (h->writer.is_append && sent > 0) {
        memmove(h->writer.data, h->writer.data + sent, h->writer.len - sent);
        h->writer.len -= sent;
        dirty_range_add(&h->writer.unsaved, 0, h->writer.len);
    }
}

/* Takes in that the znode has this stat, and the commit's data. */
static void learn_written(struct commit *c, const struct Stat *stat)
{
    struct core *core = c->core;
    struct value *v = c->value;
    if (v) {
        v->mzxid = stat->mzxid;
        v->version = stat->version;
    }
    c->node->local.is_superseded = c->node->dead;
    if (!c->is_announced) {
        /* Whoever has read it because of the close may have been too early. */
        c->node->open.read_early =
            c->node->open.read_early || (c->requester && c->requester->is_given_up);
        cache_wrote(&core->cache, c->node, stat, v, core->now.ms);
        handle_outdate_readers(core, c->node);
    } else if (!c->node->dead) {
        cache_learn_value(&core->cache, c->node, stat, v ? v->bytes : NULL, v ? (int)v->len : -1,
                          core->now.ms);
    }
    /* The watch has told of it, or the server has forgotten that: docs/mount.md. */
    watch_state_step(&c->node->watch, WATCH_DATA_FIRED);
    if (c->handle) {
        adopt_written(c->handle, c->sent);
    }
}

/* Takes in what has become of the setData. */
static void learn_settled(struct commit *c, const struct commit_event *ev,
                          struct commit_actions *out)
{
    struct inode *node = c->node;
    bool is_longer =
        ev->answered == COMMIT_ACTION_READ_BACK && c->value && (int)c->value->len != ev->len;
    if (out->rc == ZOK && is_longer) {
        value_unref(c->value); /* the stat that was read back is that of the bytes that were */
        c->value = value_new(ev->bytes, (size_t)ev->len, 0, 0);
        out->rc = c->value ? ZOK : ZKC_NO_MEMORY;
    }
    if (c->handle) {
        /* Unstored bytes are always either sent or dirty; a successor has nothing else. */
        c->handle->commit.sent = (struct commit_sent){ .value = NULL };
        c->handle->writer.is_dirty = c->handle->writer.is_dirty || out->rc != ZOK;
    }
    node->local.writing--;
    if (out->rc == ZOK) {
        learn_written(c, ev->stat);
    } else if (out->rc == ZNOAUTH) {
        fetch_perms(c->core, node, NULL, NULL); /* no watch has told of this ACL */
    }
    cache_write_settled(&c->core->cache, node);
    if (!watch_has_data(node->watch)) {
        /* The watch told of somebody else's change. */
        node->local.changed_ms = out->rc == ZOK ? node->local.changed_ms : 0;
        refetch_note_own(c->core, node, node);
    }
    value_unref(c->value);
    c->value = NULL;
}

/* ---- the end ----------------------------------------------------------------------------------------------------------- */

static void on_read(void *arg, int rc);
static void take_step(struct commit *c, struct commit_event *ev);

static void commit_start(struct commit *c)
{
    take_step(c, &(struct commit_event){ .answered = COMMIT_ACTION_END });
}

/* Lets the next append begin; all of them if there may be no server, so that they wait for it at the same time. */
static void end_turn(struct core *core, struct inode *node, int rc)
{
    node->open.is_appending = !list_is_empty(&node->open.appends);
    for (struct list *l; (l = list_pop_front(&node->open.appends)) != NULL;) {
        fetch_value(core, node, on_read, list_entry(l, struct commit, link));
        if (rc == ZOK || rc == ZKC_WITHDRAWN) {
            break;
        }
    }
}

/* Hands the handle on to the next commit in line. */
static void hand_on(struct handle *h)
{
    struct list *next = list_pop_front(&h->commit.waiters);
    h->commit.in_flight = false;
    if (next) {
        commit_start(list_entry(next, struct commit, link));
    }
}

static void commit_end(struct commit *c, int rc)
{
    struct handle *h = c->handle;
    if (h) {
        /* Deleted here meanwhile, it lives on with what was written: orphan.h. */
        rc = memfile_is(h->node) ? ZOK : rc;
        h->writer.is_dirty = h->writer.is_dirty || rc != ZOK;
    }
    if (h && c->sm.has_turn) {
        end_turn(c->core, h->node, rc);
    }
    if (h && rc == ZOK) {
        hand_on(h);
    }
    if (c->done) {
        c->done(c->arg, rc);
    }
    if (h && rc != ZOK) {
        hand_on(h); /* what done has taken back is not for the next in line */
    }
    handle_unref(h);
    core_unref(c->core, c->node);
    value_unref(c->value);
    free(c->guard);
    free(c->path);
    free(c);
}

/* ---- its steps --------------------------------------------------------------------------------------------------------- */

static void take_answer(struct commit *c, enum commit_action to, const struct zkc_result *result)
{
    take_step(c, &(struct commit_event){ .answered = to,
                                         .rc = result->rc,
                                         .stat = result->stat,
                                         .bytes = result->value,
                                         .len = result->value_len });
}

static void on_read(void *arg, int rc)
{
    take_step(arg, &(struct commit_event){ .answered = COMMIT_ACTION_READ, .rc = rc });
}

static void on_set(void *arg, const struct zkc_result *result)
{
    take_answer(arg, COMMIT_ACTION_SEND, result);
}

static void on_guarded(void *arg, const struct zkc_result *result)
{
    struct zkc_result set = *result;
    if (result->rc == ZOK) {
        set.stat = result->results[1].stat;
    } else if (result->rc == ZNONODE && result->results[0].err == ZNONODE) {
        set.rc = ZSYSTEMERROR; /* the lock is lost */
    }
    on_set(arg, &set);
}

static void on_looked(void *arg, const struct zkc_result *result)
{
    take_answer(arg, COMMIT_ACTION_READ_BACK, result);
}

static void note_sent(const struct commit *c)
{
    const struct in_doubt_write *set = &c->sm.change;
    c->handle->commit.sent = (struct commit_sent){ c->value,     c->guard,   c->sent,
                                                   set->version, set->mzxid, c->sm.only_adds };
}

static void send_set(struct commit *c)
{
    const struct in_doubt_write *set = &c->sm.change;
    if (c->handle) {
        note_sent(c);
    }
    if (!c->guard) {
        zk_request_set(c->core, c->path, set->bytes, set->len, MUTANT(VERSION) ? -1 : set->version,
                       c->requester, on_set, c);
        return;
    }
    const struct zkc_step steps[] = {
        { .type = ZKC_STEP_CHECK, .path = c->guard, .version = -1 },
        { .type = ZKC_STEP_SET,
          .path = c->path,
          .data = set->bytes,
          .len = set->len,
          .version = set->version },
    };
    zk_request_multi(c->core, steps, 2, c->requester, on_guarded, c);
}

static void carry_out(struct commit *c, const struct commit_actions *out)
{
    int rc = ZOK;
    switch (out->action) {
    case COMMIT_ACTION_WAIT:
        list_push_back(&c->handle->commit.waiters, &c->link);
        break;
    case COMMIT_ACTION_WAIT_TURN:
        list_push_back(&c->node->open.appends, &c->link);
        break;
    case COMMIT_ACTION_READ:
        c->node->open.is_appending = c->node->open.is_appending || c->handle;
        fetch_value(c->core, c->node, on_read, c);
        break;
    case COMMIT_ACTION_SET:
        rc = prepare(c);
        if (rc == ZOK) {
            send_set(c);
        } else {
            commit_end(c, rc);
        }
        break;
    case COMMIT_ACTION_SEND:
        send_set(c);
        break;
    case COMMIT_ACTION_READ_BACK:
        zk_request_get(c->core, c->path, 0, on_looked, c);
        break;
    case COMMIT_ACTION_END:
        commit_end(c, out->rc);
        break;
    }
}

/* Fills in what commit_step has to know. */
static void look_around(const struct commit *c, struct commit_event *ev)
{
    const struct handle *h = c->handle;
    ev->has_data = c->node->value != NULL;
    ev->is_gone = c->node->dead;
    ev->is_change = h ? h->writer.is_append : c->edit != NULL;
    if (h) {
        ev->is_busy = h->commit.in_flight;
        ev->is_clean = c->sm.only_adds ? handle_appended_lines(h) == 0 : !h->writer.is_dirty;
        ev->is_forbidden = !handle_is_lock_in_order(h) || h->writer.sticky_error == EIO;
        ev->is_appending = c->node->open.is_appending;
    }
}

/* Takes the step that commit_sm.h says, and carries it out. */
static void take_step(struct commit *c, struct commit_event *ev)
{
    struct commit_actions out;
    look_around(c, ev);
    commit_step(&c->sm, ev, &out);
    if (out.is_settled) {
        learn_settled(c, ev, &out);
    }
    if (c->handle) {
        c->handle->commit.in_flight = true;
        handle_note_writer(c->handle);
        dirty_note(&c->handle->dirty);
    }
    if (c->is_flush) {
        /* While another one is under way, that may carry out what this one is for. */
        c->requester->kind = out.action == COMMIT_ACTION_WAIT ? REQUEST_STANDS : REQUEST_CHANGES;
    }
    carry_out(c, &out);
}

/* ---- what is to be stored ---------------------------------------------------------------------------------------------- */

static struct commit *commit_new(struct core *core, struct inode *node, struct request *requester,
                                 done_fn done, void *arg)
{
    struct commit *c = xmalloc(sizeof(*c));
    *c = (struct commit){
        .core = core, .node = inode_ref(node), .requester = requester, .done = done, .arg = arg
    };
    return c;
}

/* Stores these data; null data if len is -1. */
static void start_with(struct commit *c, const void *data, int len, int32_t version)
{
    c->sm.change.version = version;
    c->value = len < 0 ? NULL : value_new(data, (size_t)len, 0, 0);
    if (len >= 0 && !c->value) {
        commit_end(c, ZKC_NO_MEMORY);
    } else {
        commit_start(c);
    }
}

void commit_value(struct core *core, struct inode *inode, const void *data, int len,
                  int32_t version, struct request *requester, done_fn done, void *arg)
{
    start_with(commit_new(core, inode, requester, done, arg), data, len, version);
}

void commit_announced(struct core *core, struct inode *inode, const void *data, int len,
                      struct request *requester, done_fn done, void *arg)
{
    struct commit *c = commit_new(core, inode, requester, done, arg);
    c->is_announced = true;
    start_with(c, data, len, -1);
}

void commit_edit(struct core *core, struct inode *inode, commit_edit_fn edit, int64_t param,
                 struct request *requester, done_fn done, void *arg)
{
    struct commit *c = commit_new(core, inode, requester, done, arg);
    c->sm.has_turn = true;
    c->edit = edit;
    c->param = param;
    commit_start(c);
}

/* ---- what was written through a handle --------------------------------------------------------------------------------- */

static struct commit *commit_of(struct handle *h, struct request *requester, done_fn done,
                                void *arg)
{
    struct commit *c = commit_new(h->core, h->node, requester, done, arg);
    c->handle = handle_ref(h);
    return c;
}

static void on_flushed(void *arg, int rc)
{
    reply_err(arg, errno_of_inode(rc));
    free(arg);
}

void commit_handle(struct request *r, struct handle *h)
{
    int err = handle_store_errno(h);
    if (err && h->writer.is_append && !h->commit.in_flight) {
        handle_discard_appended(h); /* what is added after this is whole again */
    }
    if (err || (!h->writer.is_dirty && !h->commit.in_flight)) {
        reply_err(r, err);
        return;
    }
    struct request *kept = request_keep(r, sizeof(*kept), REQUEST_CHANGES);
    if (kept) {
        struct commit *c = commit_of(h, kept, on_flushed, kept);
        c->is_flush = true;
        commit_start(c);
    }
}

void commit_before(struct handle *h, struct request *requester, done_fn done, void *arg)
{
    if ((h->writer.is_dirty ? !h->writer.only_truncated : h->commit.in_flight) &&
        !h->writer.sticky_error) {
        commit_start(commit_of(h, requester, done, arg));
    } else {
        done(arg, ZOK);
    }
}

void commit_lines(struct handle *h)
{
    struct commit *c = commit_of(h, NULL, NULL, NULL);
    c->sm.only_adds = true;
    commit_start(c);
}

void commit_log_lost(struct core *core, const struct inode *inode, int err)
{
    action_log(core, LOG_WARN, "commit",
               "cannot store after the last close; the writer got no error path=%s: %s",
               inode->path, strerror(err));
}

static void on_released(void *arg, int rc)
{
    struct handle *h = arg;
    h->node->local.closing--;
    bool is_moot = rc == ZNONODE && h->writer.only_truncated; /* no bytes are lost */
    if (rc != ZOK && !is_moot) {
        commit_log_lost(h->core, h->node, errno_of_inode(rc));
    }
}

static void on_resumed(void *arg, int rc)
{
    struct handle *h = arg;
    h->node->local.closing--;
    if (rc == ZSYSTEMERROR || in_doubt_is_unknown(rc)) {
        h->writer.sticky_error = EIO;
    }
    if (rc != ZOK && list_is_empty(&h->link) && list_is_empty(&h->commit.waiters)) {
        commit_log_lost(h->core, h->node, errno_of_inode(rc));
    }
}

void commit_resume(struct handle *h, struct value *take_value, const char *guard)
{
    const struct commit_sent *sent = &h->commit.sent;
    struct commit *c = commit_of(h, NULL, on_resumed, h);
    c->value = take_value;
    c->sent = sent->len;
    c->path = xstrdup(h->node->path);
    c->guard = guard ? xstrdup(guard) : NULL;
    c->sm.only_adds = sent->only_adds;
    c->sm.has_turn = h->writer.is_append;
    c->sm.change = (struct in_doubt_write){ .kind = IN_DOUBT_SET,
                                            .version = sent->version,
                                            .mzxid = sent->mzxid,
                                            .bytes = c->value->bytes,
                                            .len = (int)c->value->len };
    note_sent(c);
    h->node->open.is_appending = h->node->open.is_appending || c->sm.has_turn;
    h->node->local.writing++;
    h->node->local.closing++;
    take_step(c, &(struct commit_event){ .answered = COMMIT_ACTION_SEND, .rc = ZCONNECTIONLOSS });
}

void commit_release(struct handle *h)
{
    if (h->writer.is_dirty && !h->writer.is_flushed && !h->writer.sticky_error) {
        h->node->local.closing++;
        commit_start(commit_of(h, NULL, on_released, h));
    }
}
