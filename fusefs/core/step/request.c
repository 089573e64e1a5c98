/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/step/request.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/buf.h"
#include "common/list.h"
#include "common/try_alloc.h"
#include "client/base/errno_map.h"
#include "fusefs/core/actions.h"
#include "fusefs/core/base/in_doubt.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/events.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/zk_request.h"

/* Some signals interrupt a FUSE request only after the request has waited this long; see
 * request_may_end. */
enum { MOMENT_MS = 1000 };
/* Every LOOK_EVERY_MS, the mount checks in /proc the processes that have received a signal while
 * they wait for a reply. Most requests finish before the first check. At most LOOKS_MAX processes
 * are checked at a time, which limits the cost to a few percent of a CPU. */
enum { LOOK_EVERY_MS = 20, LOOKS_MAX = 32 };

void requests_init(struct requests *all)
{
    list_init(&all->waiting);
    list_init(&all->signalled);
    list_init(&all->delayed);
}

/* ---- the debug log of failed calls ----------------------------------------------------------- */

/* Returns the name under which a failure of the operation is logged, or NULL if it is not
 * logged. */
static const char *call_name(enum op_kind kind)
{
    switch (kind) {
    case OP_CREATE:
    case OP_OPEN:
    case OP_OPENDIR:
        return "open";
    case OP_FLUSH:
        return "close";
    case OP_FSYNC:
        return "fsync";
    case OP_RENAME:
        return "rename";
    case OP_GETLK:
    case OP_SETLK:
    case OP_FLOCK:
        return "lock";
    default:
        return NULL;
    }
}

/* Prints the path of the inode, followed by name if that is not NULL. An invalid name is printed as
 * "?", because it could contain a newline or an escape sequence. */
static void print_path(const struct core *core, uint64_t ino, const char *name, struct buf *out)
{
    const struct inode *inode = inode_find(&core->cache.table, ino);
    buf_append_str(out, inode ? inode->path : "?");
    if (name) {
        buf_printf(out, "%s%s", ino == FUSE_ROOT_ID ? "" : "/", name_check(name) == 0 ? name : "?");
    }
}

/* Returns the start of the message to log if the operation fails, or NULL if a failure is not
 * logged. The text is prepared before the outcome is known, because the names in op are valid only
 * until the current call of mount_step returns. */
__attribute__((cold, noinline)) static char *describe(const struct core *core, const struct op *op)
{
    const char *call = call_name(op->kind);
    if (!call || op->is_helper) {
        return NULL;
    }
    struct buf text = BUF_EMPTY;
    buf_printf(&text, "%s failed path=", call);
    print_path(core, op->ino, op->name, &text);
    if (op->kind == OP_RENAME) {
        buf_append_str(&text, " to=");
        print_path(core, op->new_dir, op->new_name, &text);
    }
    return buf_take_str(&text);
}

int request_note_failure(struct request *r, struct failure failure)
{
    if (r->failure.err != failure.err) {
        r->failure = failure;
    }
    return failure.err;
}

__attribute__((cold, noinline)) static void log_failed_call(struct request *r, int err)
{
    if (err == EIO && r->core->phase != CORE_SERVING) {
        request_note_failure(r, (struct failure){ EIO, CAUSE_UNMOUNTED });
    }
    request_note_failure(r, failure_from_errno(err));
    action_log(r->core, LOG_DEBUG, "call", "%s errno=%d: %s; cause=%s (%s)", r->description, err,
               strerror(err), cause_name(r->failure.cause), cause_text(r->failure.cause));
}

/* ---- keeping a request for a later step ------------------------------------------------------ */

void request_begin(struct request *r, struct core *core, const struct op *op)
{
    *r = (struct request){ .core = core,
                           .req = op->req,
                           .id = ++core->requests.last_id,
                           .thread = op->thread,
                           .uid = op->uid,
                           .gid = op->gid,
                           .began_ms = core->now.ms };
    list_init(&r->link);
    list_init(&r->signalled);
    if (core->logs_calls) {
        r->description = describe(core, op);
    }
}

static void close_request(struct request *r)
{
    r->req = NULL;
    r->description = NULL;
    list_remove(&r->link);
    list_remove(&r->signalled);
}

void request_keep_at(struct request *r, struct request *to, enum request_kind kind)
{
    zk_assert(request_is_open(r));
    zk_assert(r->open_change == 0);
    *to = *r;
    to->kind = kind;
    to->results = NULL;
    to->on_given_up = NULL;
    /* A request that is already waiting keeps its position in the lists requests.waiting and
     * requests.signalled. */
    list_push_back(list_is_empty(&r->link) ? &r->core->requests.waiting : &r->link, &to->link);
    list_init(&to->signalled);
    if (!list_is_empty(&r->signalled)) {
        list_push_back(&r->signalled, &to->signalled);
    }
    close_request(r);
}

void *request_keep(struct request *r, size_t size, enum request_kind kind)
{
    struct request *kept = try_calloc(1, size);
    if (kept) {
        request_keep_at(r, kept, kind);
    } else {
        reply_err(r, ENOMEM);
    }
    return kept;
}

bool request_is_waiting(const struct core *core, uint64_t id)
{
    const struct list *waiting = &core->requests.waiting;
    return !list_is_empty(waiting) && list_entry(waiting->prev, struct request, link)->id == id;
}

/* ---- replying -------------------------------------------------------------------------------- */

void reply_with(struct request *r, struct action *take)
{
    zk_assert(request_is_open(r));
    if (r->description) {
        if (take->kind == ACTION_REPLY_ERR && take->number != 0) {
            log_failed_call(r, (int)take->number);
        }
        free(r->description);
    }
    take->req = r->req;
    action_add(r->core, take);
    close_request(r);
}

void reply_err(struct request *r, int err)
{
    zk_assert(err >= 0);
    if (request_is_open(r)) {
        reply_with(r, &(struct action){ .kind = ACTION_REPLY_ERR, .number = err });
    }
}

void reply_failed(struct request *r, struct failure failure)
{
    reply_err(r, request_note_failure(r, failure));
}

void reply_write(struct request *r, int err, size_t len)
{
    if (err) {
        reply_err(r, err);
    } else if (request_is_open(r)) {
        reply_with(r, &(struct action){ .kind = ACTION_REPLY_WRITE, .number = len });
    }
}

void reply_bytes(struct request *r, const void *bytes, size_t len)
{
    if (!request_is_open(r)) {
        return;
    }
    char *copy = len > 0 ? try_memdup(bytes, len) : NULL;
    if (len > 0 && !copy) {
        reply_err(r, ENOMEM);
    } else {
        reply_with(r, &(struct action){ .kind = ACTION_REPLY_BYTES, .text = copy, .number = len });
    }
}

/* ---- signals --------------------------------------------------------------------------------- */

static struct request *find(const struct core *core, uint64_t id)
{
    list_for_each (l, &core->requests.waiting) {
        struct request *r = list_entry(l, struct request, link);
        if (r->id == id) {
            return r;
        }
    }
    return NULL;
}

static void give_up(struct request *r)
{
    r->is_given_up = !r->is_done;
    reply_err(r, r->is_done ? 0 : EINTR);
    if (r->on_given_up) {
        r->on_given_up(r);
    }
}

void request_note_begun(struct request *r)
{
    if (!r->is_begun && request_is_open(r)) {
        r->is_begun = true;
        action_add(r->core, &(struct action){ .kind = ACTION_BEGUN, .begun = r->req });
    }
}

void request_note_succeeded(struct request *r)
{
    r->is_done = true;
    if (request_is_open(r)) {
        action_add(r->core,
                   &(struct action){ .kind = ACTION_BEGUN, .begun = r->req, .number = true });
    }
}

uint64_t request_begin_change(struct request *r)
{
    request_note_begun(r);
    r->changes++;
    r->open_change = ++r->core->requests.last_id;
    return r->open_change;
}

void request_end_change(struct request *r, int rc)
{
    r->open_change = 0;
    r->changes -= rc != ZOK && !in_doubt_is_unknown(rc);
    if (rc == ZKC_WITHDRAWN) {
        r->is_withdrawn = true;
        give_up(r);
    }
}

bool request_may_end(enum request_kind kind, enum caller caller, int64_t waited_ms,
                     bool *must_withdraw)
{
    bool is_long = waited_ms >= MOMENT_MS;
    bool is_wanted = caller == CALLER_DIES || (caller == CALLER_ASKS && is_long);
    *must_withdraw = kind == REQUEST_CHANGES && is_wanted;
    switch (kind) {
    case REQUEST_QUEUES:
        return caller != CALLER_WAITS;
    case REQUEST_READS:
        return is_wanted;
    default:
        return caller == CALLER_DIES && is_long;
    }
}

static void on_disposition(void *arg, const struct proc_query *p)
{
    struct core *core = arg;
    struct request *r = find(core, p->id);
    if (!r) {
        return;
    }
    /* During an outage, the waiting time counts from the loss of the connection, even for a request
     * that arrived later. */
    bool is_outage = !core->session.is_connected && core->session.lost_ms < r->began_ms;
    int64_t waited_ms = core->now.ms - (is_outage ? core->session.lost_ms : r->began_ms);
    bool must_withdraw = false;
    bool may_end = request_may_end(r->kind, (enum caller)p->found, waited_ms, &must_withdraw);

    if (must_withdraw && r->changes == 1 && r->open_change) {
        /* Try to cancel the write. The write's own result will show whether it was cancelled before
         * it was sent. */
        zk_request_cancel(core, r->open_change);
    }
    r->is_withdrawn = must_withdraw && r->changes == 0;
    if (may_end || r->is_withdrawn || (MUTANT(SIGNAL) && r->kind == REQUEST_CHANGES)) {
        give_up(r);
    }
}

static void look_at_callers(void *arg, bool is_due)
{
    struct core *core = arg;
    struct requests *all = &core->requests;
    struct list looked_at;
    list_init(&looked_at);
    for (int i = 0; is_due && i < LOOKS_MAX && !list_is_empty(&all->signalled); i++) {
        struct request *r = list_entry(list_take_front(&all->signalled), struct request, signalled);
        list_push_back(&looked_at, &r->signalled);
        action_proc_query(
            core,
            (struct proc_query){ .kind = PROC_QUERY_SIGNALS, .thread = r->thread, .id = r->id },
            on_disposition, core);
    }
    all->is_timed = !list_is_empty(&looked_at);
    while (!list_is_empty(&looked_at)) {
        list_push_back(&all->signalled, list_take_front(&looked_at));
    }
    if (all->is_timed) {
        zk_request_timer(core, LOOK_EVERY_MS, look_at_callers, core);
    }
}

void request_on_signal(struct core *core, uint64_t id)
{
    struct requests *all = &core->requests;
    struct request *r = find(core, id);
    if (!r || !list_is_empty(&r->signalled)) {
        return;
    }
    list_push_back(&all->signalled, &r->signalled);
    if (!all->is_timed) {
        all->is_timed = true;
        zk_request_timer(core, LOOK_EVERY_MS, look_at_callers, core);
    }
}
