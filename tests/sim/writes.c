/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/writes.h"

#include <inttypes.h>
#include <stdlib.h>

#include "common/xalloc.h"
#include "server/core/reads.h"
#include "server/tree/txn_ops.h"
#include "tests/sim/world.h"

/* A committed txn that a user's request has caused. */
struct entry {
    int64_t session_id;
    int64_t zxid;
    int32_t cxid;
    int64_t value;     /* that it stores; 0: none */
    struct slice path; /* of its first change */
    bool is_unordered; /* The leader takes a session's end, and refuses a write, from any server. */
};

/* The entries of one session, in the order of their zxids. */
struct row {
    const struct entry *begin;
    const struct entry *end;
};

static void note_op(void *arg, const struct txn_op *op)
{
    struct entry *e = arg;
    if (e->path.len == 0) {
        e->path = op->path;
    }
    if (user_parse_value(op->data) > 0) {
        e->value = user_parse_value(op->data);
    }
}

static int by_session(const void *a, const void *b)
{
    const struct entry *x = a;
    const struct entry *y = b;
    if (x->session_id != y->session_id) {
        return x->session_id < y->session_id ? -1 : 1;
    }
    return x->zxid < y->zxid ? -1 : x->zxid > y->zxid;
}

static size_t collect(const struct truth *t, struct entry *out)
{
    size_t count = 0;
    for (int64_t i = 0; i < t->committed_count; i++) {
        const struct known_txn *k = truth_find(t, t->committed[i]);
        struct txn txn;
        if (!txn_decode(k->entry.data, k->entry.len, &txn) || txn.hdr.cxid <= 0) {
            continue;
        }
        int32_t err = txn.hdr.type == OP_ERROR ? txn.body.error.err : ZK_OK;
        out[count] = (struct entry){
            .session_id = txn.hdr.session_id,
            .zxid = k->zxid,
            .cxid = txn.hdr.cxid,
            .is_unordered = txn.hdr.type == OP_CLOSE_SESSION || err == ZK_SESSION_MOVED ||
                            err == ZK_SESSION_EXPIRED,
        };
        txn_for_each_op(&txn, note_op, &out[count++]);
    }
    qsort(out, count, sizeof(*out), by_session);
    return count;
}

static void check_order(const struct world *w, struct row row, bool do_cxids_grow)
{
    int64_t value = 0;
    int32_t cxid = 0;
    for (const struct entry *e = row.begin; e < row.end; e++) {
        if (e->is_unordered) {
            continue;
        }
        if ((e->value != 0 && e->value <= value) || (do_cxids_grow && e->cxid <= cxid)) {
            sim_fail(w, "0x%" PRIx64 ": session 0x%" PRIx64 " writes twice, or out of order",
                     e->zxid, e->session_id);
        }
        value = e->value != 0 ? e->value : value;
        cxid = e->cxid;
    }
}

static bool is_made_of(const struct entry *e, const struct op *op)
{
    return op->value != 0 ? e->value == op->value
                          : e->zxid == op->zxid && slice_eq_str(e->path, op->path);
}

static void check_answered(const struct world *w, struct row row, const struct op *op)
{
    const struct entry *e = row.begin;
    while (e < row.end && !is_made_of(e, op)) {
        e++;
    }
    if (!op_has_written(op) && e < row.end) {
        op_fail(w, op, "a write that was refused is stored");
    }
    if (op_has_written(op) && (e == row.end || e->zxid != op->zxid)) {
        op_fail(w, op, "a write was acknowledged with the txn of another");
    }
}

static bool has_cxid(struct row row, int32_t cxid)
{
    const struct entry *e = row.begin;
    while (e < row.end && e->cxid != cxid) {
        e++;
    }
    return e < row.end;
}

/* For a session whose cxids grow. A connection's unanswered requests are neighbours in lost. */
static void check_no_gap(const struct world *w, struct row row)
{
    const struct truth *t = &w->truth;
    const struct op *missing = NULL;
    for (const struct op *op = t->lost; op < t->lost + t->lost_count; op++) {
        if (op->session_id != row.begin->session_id || op->part_count == 0) {
            continue;
        }
        if (!has_cxid(row, op->xid)) {
            missing = op;
        } else if (missing && missing->connection == op->connection) {
            op_fail(w, missing, "a write was skipped, and the next one was carried out");
        }
    }
}

static void check_session(const struct world *w, struct row row)
{
    const struct truth *t = &w->truth;
    const struct session_seen *s = truth_session(t, row.begin->session_id);
    bool do_cxids_grow = s && !w->users[s->user].restarts_xids;
    check_order(w, row, do_cxids_grow);
    for (const struct op *op = t->ops; op < t->ops + t->answer_count; op++) {
        if (op->session_id == row.begin->session_id && op->part_count > 0) {
            check_answered(w, row, op);
        }
    }
    if (do_cxids_grow) {
        check_no_gap(w, row);
    }
}

void writes_check(const struct world *w)
{
    struct entry *entries = xcalloc((size_t)w->truth.committed_count + 1, sizeof(*entries));
    const struct entry *end = entries + collect(&w->truth, entries);
    for (struct row row = { entries, entries }; row.begin < end; row.begin = row.end) {
        while (row.end < end && row.end->session_id == row.begin->session_id) {
            row.end++;
        }
        check_session(w, row);
    }
    free(entries);
}
