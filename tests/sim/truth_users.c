/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/truth.h"

#include <inttypes.h>
#include <stdlib.h>

#include "common/xalloc.h"
#include "server/core/reads.h"
#include "tests/sim/world.h"

/* A multi says so in its first result. */
bool op_has_written(const struct op *op)
{
    if (op->err != ZK_OK) {
        return false;
    }
    struct wire w;
    wire_init(&w, buf_head(&op->answer), buf_readable(&op->answer));
    return op->type != OP_MULTI || wire_int(&w) != OP_ERROR;
}

void op_fail(const struct world *w, const struct op *op, const char *what)
{
    sim_fail(w, "user %d, xid %d, op %d %s at 0x%" PRIx64 " err %d: %s", op->user, op->xid,
             op->type, op->path, op->zxid, op->err, what);
}

struct session_seen *truth_session(const struct truth *t, int64_t session_id)
{
    for (int64_t i = t->session_count - 1; i >= 0; i--) {
        if (t->sessions[i].session_id == session_id) {
            return &t->sessions[i];
        }
    }
    return NULL;
}

/* Counts the requests that were under way when their server's recess began. */
static void see_answer(struct world *w, const struct op *op)
{
    const struct node *n = &w->nodes[w->users[op->user].server];
    const struct known_txn *k = truth_find(&w->truth, op->zxid);
    if (op->invoked_us >= n->recess_us || n->was_in_recess) {
        return;
    }
    if (op->type == OP_SYNC) {
        world_saw(w, SEEN_SYNC_KEPT);
    } else if (opcode_is_write(op->type) && k) {
        world_saw(w, k->logged_us <= n->recess_us ? SEEN_WRITE_FOUND : SEEN_WRITE_RESUBMITTED);
    }
}

void truth_answered(struct world *w, struct op *op)
{
    struct truth *t = &w->truth;
    if ((t->answer_count & (t->answer_count - 1)) == 0) {
        t->ops = xrealloc(t->ops, (size_t)(2 * t->answer_count + 1) * sizeof(*t->ops));
    }
    see_answer(w, op);
    ledger_answered(w, op);
    t->ops[t->answer_count++] = *op;
    buf_init(&op->answer);
    if (opcode_is_write(op->type) && op->zxid > t->acked_zxid) {
        t->acked_zxid = op->zxid;
    }
}

void truth_touched(struct world *w, const struct user *u, int64_t began_us)
{
    struct truth *t = &w->truth;
    struct session_seen *s = truth_session(t, u->session_id);
    if (!s) {
        if ((t->session_count & (t->session_count - 1)) == 0) {
            t->sessions =
                xrealloc(t->sessions, (size_t)(2 * t->session_count + 1) * sizeof(*t->sessions));
        }
        s = &t->sessions[t->session_count++];
        *s = (struct session_seen){ .session_id = u->session_id, .user = u->index };
    }
    s->timeout_ms = u->timeout_ms;
    s->touched_us = began_us > s->touched_us ? began_us : s->touched_us;
}

void truth_lost(struct world *w, const struct op *op)
{
    struct truth *t = &w->truth;
    if ((t->lost_count & (t->lost_count - 1)) == 0) {
        t->lost = xrealloc(t->lost, (size_t)(2 * t->lost_count + 1) * sizeof(*t->lost));
    }
    t->lost[t->lost_count++] = *op;
}

void truth_watch_over(struct world *w, const struct watch_seen *seen)
{
    struct truth *t = &w->truth;
    if ((t->watch_count & (t->watch_count - 1)) == 0) {
        t->watches = xrealloc(t->watches, (size_t)(2 * t->watch_count + 1) * sizeof(*t->watches));
    }
    t->watches[t->watch_count++] = *seen;
}
