/* SPDX-License-Identifier: Apache-2.0 */
/* Implements `zkserver history`, which lists the changes of a subtree from the transaction log. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/proto/path.h"
#include "common/xalloc.h"
#include "server/commands/change_text.h"
#include "server/commands/history_tool.h"
#include "server/commands/point_text.h"
#include "server/commands/tools.h"
#include "server/tree/ephemerals.h"

enum { OPTION_SINCE = 256, OPTION_UNTIL, OPTION_NO_RECURSION, OPTION_JSON, OPTION_AUDIT_LOG };

struct history_run {
    struct history_tool tool;
    const char *root;   /* the same as tool.path, except that the root "/" is stored as "" */
    struct point since; /* only the changes after this point are listed */
    struct point until;
    bool is_single;
    bool is_json;
    const char **audit_logs;
    size_t audit_log_count;
    struct htable identities;
    bool is_listing; /* true while the txns being read are after `since` and not after `until` */
    bool has_listed;
    /* The highest zxid processed so far. It keeps a change from being listed twice when the replay
     * restarts after a gap in the log. */
    int64_t done_zxid;
};

static const struct argp_option option_table[] = {
    { "since", OPTION_SINCE, "POINT", 0, "begin with the change at POINT", 0 },
    { "until", OPTION_UNTIL, "POINT", 0, "end with the change at POINT", 0 },
    { "no-recursion", OPTION_NO_RECURSION, NULL, 0, "leave out the znodes below PATH", 0 },
    { "json", OPTION_JSON, NULL, 0, "print one JSON object per change, with whole values", 0 },
    { "audit-log", OPTION_AUDIT_LOG, "FILE", 0,
      "take user and address from this server log; - is standard input. Repeat it for each member",
      0 },
    { 0 },
};

static const char program_doc[] =
    "Lists the changes at and below PATH, oldest first. Only reads SOURCE.\v" DATA_SOURCE_FORMS
    " POINT is " POINT_FORMS ". `zkserver export --before=ZXID` gives the subtree before a change.";

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct history_run *h = state->input;
    switch (key) {
    case OPTION_SINCE:
        h->since = history_tool_parse_point(&h->tool, arg, state);
        h->since.value--;
        return 0;
    case OPTION_UNTIL:
        h->until = history_tool_parse_point(&h->tool, arg, state);
        return 0;
    case OPTION_NO_RECURSION:
        h->is_single = true;
        return 0;
    case OPTION_JSON:
        h->is_json = true;
        return 0;
    case OPTION_AUDIT_LOG:
        h->audit_logs[h->audit_log_count++] = arg;
        return 0;
    default:
        return history_tool_parse(&h->tool, key, arg, state);
    }
}

/* ---- identities ------------------------------------------------------------------------------ */

static bool read_audit_log(struct history_run *h, const char *name)
{
    FILE *log = strcmp(name, "-") == 0 ? stdin : fopen(name, "re");
    int rc = log ? audit_index_read(&h->identities, log, h->root) : -errno;
    if (log && log != stdin) {
        fclose(log);
    }
    if (rc != 0) {
        history_tool_note(&h->tool, "cannot read the audit log %s: %s", name,
                          rc == -EFBIG ? "a line is longer than 64 MiB" : strerror(-rc));
    }
    return rc == 0;
}

static bool read_audit_logs(struct history_run *h)
{
    const char *path = h->tool.source.audit_log;
    bool ok = true;
    for (size_t i = 0; ok && i < h->audit_log_count; i++) {
        ok = read_audit_log(h, h->audit_logs[i]);
    }
    if (h->audit_log_count == 0 && path) {
        if (access(path, R_OK) == 0) {
            ok = read_audit_log(h, path);
        } else {
            history_tool_note(&h->tool, "for users and addresses, pass --audit-log=FILE");
        }
    }
    return ok;
}

/* ---- changes --------------------------------------------------------------------------------- */

/* Returns true if the znode n still has the data that op replaces or deletes. A znode from a fuzzy
 * snapshot may already have later data. */
static bool has_old_data(const struct replay *r, const struct znode *n, const struct txn_op *op)
{
    int64_t zxid = op->txn.hdr.zxid;
    if (!n || op->kind == TXN_OP_CREATE || op->kind == TXN_OP_SET_ACL) {
        return false;
    }
    return r->digest == REPLAY_AGREES || n->stat.mzxid < zxid;
}

static void list_op(struct history_run *h, const struct txn_op *op)
{
    const struct txn_header *hdr = &op->txn.hdr;
    struct slice path = path_normal(op->path);
    if (!h->is_listing || hdr->zxid <= h->done_zxid ||
        !(slice_eq_str(path, h->root) || (!h->is_single && path_is_below(path, h->root)))) {
        return;
    }
    const struct znode *n = data_tree_find(h->tool.replay.tree, path);
    const struct slice old_data = n ? znode_data(n) : SLICE_NULL;
    const struct change change = { op, has_old_data(&h->tool.replay, n, op) ? &old_data : NULL,
                                   audit_index_find(&h->identities, hdr->zxid, hdr->session_id) };
    (h->is_json ? change_put_json : change_put_text)(&h->tool.out, &change);
    h->has_listed = true;
}

/* Lists one operation and applies it to the tree. A multi is applied one operation at a time, so
 * that each operation is listed with the value that it replaced. */
static void list_and_apply(void *arg, const struct txn_op *op)
{
    struct history_run *h = arg;
    list_op(h, op);
    data_tree_apply(h->tool.replay.tree, &op->txn, NULL);
}

/* Lists the deletion of each ephemeral znode of a session that txn closes. Logs from before
 * ZooKeeper 3.6 do not name these znodes in the txn, so they are then looked up in the tree. */
static void list_ephemerals(struct history_run *h, const struct txn *txn)
{
    struct txn_op op = { .kind = TXN_OP_DELETE, .txn = *txn, .data = SLICE_NULL, .acl = VEC_NULL };
    struct vec paths = txn->body.close_session.paths;
    struct wire w;
    wire_init_vec(&w, paths);
    for (int32_t i = 0; i < paths.count; i++) {
        op.path = wire_slice(&w);
        list_op(h, &op);
    }
    const struct ephemeral_owner *owner = ephemerals_find(h->tool.replay.tree, txn->hdr.session_id);
    if (paths.count > 0 || !owner) {
        return;
    }
    struct buf path = BUF_EMPTY;
    list_for_each (it, &owner->nodes) {
        buf_reset(&path);
        znode_append_path(&list_entry(it, struct owned_znode, by_owner)->node, &path);
        op.path = (struct slice){ path.data, (int32_t)path.len };
        list_op(h, &op);
    }
    buf_fini(&path);
}

/* Lists the changes from the loaded snapshot up to --until, or to the end of the log. The function
 * may read past --until, because a tree digest in a later txn can reveal that earlier txns are
 * missing. Returns 0 or one of the errors listed in replay.h. */
static int list_txns(void *arg)
{
    struct history_run *h = arg;
    struct replay *r = &h->tool.replay;
    struct txn txn;
    bool is_past = h->until.kind == POINT_ZXID && r->zxid >= h->until.value;
    int rc;
    if (is_past) {
        return 0;
    }
    while ((rc = replay_read(r, &txn)) == 1) {
        is_past |= point_precedes(h->until, &txn.hdr);
        h->is_listing |= h->since.kind == POINT_NONE || point_precedes(h->since, &txn.hdr);
        h->is_listing &= !is_past;
        if (txn.hdr.type == OP_CLOSE_SESSION) {
            list_ephemerals(h, &txn);
        }
        rc = history_tool_apply(&h->tool, &txn, list_and_apply, h);
        h->done_zxid = txn.hdr.zxid > h->done_zxid ? txn.hdr.zxid : h->done_zxid;
        if (rc != 0) {
            return rc;
        }
        is_past |= h->until.kind == POINT_ZXID && r->zxid == h->until.value;
        if (!history_tool_drain(&h->tool) ||
            (is_past && r->digest != REPLAY_DIFFERS && !replay_awaits_digest(r))) {
            return 0;
        }
    }
    return rc != 0 ? rc : history_tool_check_end(&h->tool);
}

/* Checks the range that --since and --until give. Prints a message and returns false if either
 * point is a future time or a zxid after the end of the log. Does the same if --until is before the
 * start of the history, or is before a --since of the same kind (zxid or time). */
static bool check_range(struct history_run *h)
{
    struct history_tool *t = &h->tool;
    const struct point first = { h->since.kind, h->since.value + 1 };
    if (!history_tool_check_not_late(t, "--since", first) ||
        !history_tool_check_not_late(t, "--until", h->until)) {
        return false;
    }
    if (history_tool_is_early(t, h->until)) {
        history_tool_note(t, "--until is before the start of the history");
        return false;
    }
    if (first.kind != POINT_NONE && first.kind == h->until.kind && first.value > h->until.value) {
        history_tool_note(t, "--since is after --until");
        return false;
    }
    return true;
}

/* Prints a message and returns false if --since requests changes that have already been purged from
 * the log. */
static bool check_start(struct history_run *h)
{
    struct history_tool *t = &h->tool;
    struct point since = h->since;
    if (since.kind == POINT_TIME) {
        since.value++;
    }
    if (t->replay.snapshots.files[t->oldest].zxid == 0 || !history_tool_is_early(t, since)) {
        return true;
    }
    history_tool_note(t, "changes may be missing: --since is before the start of the history");
    return false;
}

static int run(struct history_run *h)
{
    h->root = strcmp(h->tool.path, "/") == 0 ? "" : h->tool.path;
    htable_init(&h->identities);
    bool ok = history_tool_begin(&h->tool) && check_range(h) && read_audit_logs(h);
    if (ok) {
        bool has_start = check_start(h);
        ok = history_tool_walk(&h->tool, h->since, list_txns, h) && has_start;
    }
    if (ok && !h->has_listed) {
        history_tool_note(&h->tool, "no change of %s found", h->tool.path);
    }
    audit_index_fini(&h->identities);
    return history_tool_end(&h->tool, ok);
}

int tool_history(int argc, char **argv)
{
    static const struct argp argp = { option_table, parse_option,      "PATH [SOURCE]",
                                      program_doc,  tool_source_child, NULL,
                                      NULL };
    struct history_run h = { .audit_logs = xcalloc((size_t)argc, sizeof(char *)) };
    int status = 2;
    if (data_source_parse(&argp, argc, argv, &h, &h.tool.target, &h.tool.source)) {
        status = run(&h);
    }
    free(h.audit_logs);
    return status;
}
