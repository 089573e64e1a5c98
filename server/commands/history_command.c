/* SPDX-License-Identifier: Apache-2.0 */
/* zkserver history: lists the changes of a subtree from the transaction log. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/proto/path.h"
#include "common/xalloc.h"
#include "server/commands/change_text.h"
#include "server/commands/history_tool.h"
#include "server/commands/instance.h"
#include "server/commands/point_text.h"
#include "server/commands/tools.h"
#include "server/store/txnlog_time.h"
#include "server/tree/ephemerals.h"

enum { OPTION_SINCE = 256, OPTION_UNTIL, OPTION_NO_RECURSION, OPTION_JSON, OPTION_AUDIT_LOG };

struct history_run {
    struct history_tool tool;
    const char *root;   /* tool.path, with "" for "/" */
    struct point since; /* the last point that is not listed */
    struct point until;
    bool is_single;
    bool is_json;
    const char **audit_logs;
    size_t audit_log_count;
    struct htable identities;
    bool is_listing; /* a txn after `since` was read */
    bool has_listed;
    int64_t done_zxid; /* txns up to it are not listed again after a gap */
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
    "Lists the changes at and below PATH, oldest first. Only reads the data directory of ZOO.CFG, "
    "which may be Apache's; the server may be running.\v"
    "POINT is " POINT_FORMS ". `zkserver export --before=ZXID` gives the subtree before a change.";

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
        history_tool_note(&h->tool, "cannot read the audit log %s: %s", name, strerror(-rc));
    }
    return rc == 0;
}

static bool read_audit_logs(struct history_run *h, const struct config *cfg)
{
    bool ok = true;
    for (size_t i = 0; ok && i < h->audit_log_count; i++) {
        ok = read_audit_log(h, h->audit_logs[i]);
    }
    if (h->audit_log_count == 0 && cfg->audit_enabled) {
        char *path = instance_log_path(cfg);
        if (access(path, R_OK) == 0) {
            ok = read_audit_log(h, path);
        } else {
            history_tool_note(&h->tool, "for users and addresses, pass --audit-log=FILE");
        }
        free(path);
    }
    return ok;
}

/* ---- changes --------------------------------------------------------------------------------- */

/* Whether the znode has the data that the op replaced. In a fuzzy snapshot it may have later data. */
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

/* A multi is applied op by op, so that each finds the value that it replaced. */
static void list_and_apply(void *arg, const struct txn_op *op)
{
    struct history_run *h = arg;
    list_op(h, op);
    data_tree_apply(h->tool.replay.tree, &op->txn, NULL);
}

/* Logs from before 3.6 do not name the ephemerals. */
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

/* Lists from the loaded snapshot to the end of the log or to --until, and reads on until no gap can precede that point. 0 or
 * an error of replay.h. */
static int list_txns(struct history_run *h)
{
    struct replay *r = &h->tool.replay;
    struct txn txn;
    bool is_past = false;
    int rc;
    while ((rc = replay_read(r, &txn)) == 1) {
        is_past |= point_precedes(h->until, &txn.hdr);
        h->is_listing |= h->since.kind == POINT_NONE || point_precedes(h->since, &txn.hdr);
        h->is_listing &= !is_past;
        if (txn.hdr.type == OP_CLOSE_SESSION) {
            list_ephemerals(h, &txn);
            data_tree_apply(r->tree, &txn, NULL);
        }
        txn_for_each_op(&txn, list_and_apply, h);
        h->done_zxid = txn.hdr.zxid > h->done_zxid ? txn.hdr.zxid : h->done_zxid;
        rc = replay_check(r, &txn);
        if (rc != 0) {
            replay_seek(r, r->previous_zxid);
            return rc;
        }
        is_past |= h->until.kind == POINT_ZXID && r->zxid == h->until.value;
        if (!history_tool_drain(&h->tool) ||
            (is_past && r->digest != REPLAY_DIFFERS && !replay_awaits_digest(r))) {
            return 0;
        }
    }
    if (rc == 0 && replay_count_snapshots(r, r->zxid) < r->snapshots.count) {
        return replay_fail(r, -ENODATA, "the log in %s has a gap after zxid 0x%" PRIx64, r->log_dir,
                           (uint64_t)r->zxid);
    }
    if (rc == 0 && r->digest == REPLAY_DIFFERS) {
        return replay_fail(r, -ENODATA, "the log in %s does not fit its snapshot (digest mismatch)",
                           r->log_dir);
    }
    return rc;
}

static size_t find_first_snapshot(struct history_run *h, size_t oldest)
{
    struct replay *r = &h->tool.replay;
    int64_t zxid = h->since.kind == POINT_ZXID ? h->since.value : -1;
    if (h->since.kind == POINT_TIME &&
        txnlog_find_file_at(r->options.fs, r->log_dir, h->since.value, &zxid) != 0) {
        return oldest;
    }
    size_t count = replay_count_snapshots(r, zxid);
    return count > oldest ? count - 1 : oldest;
}

/* After a gap the list continues at the next snapshot. False if it is incomplete. */
static bool list_changes(struct history_run *h, size_t oldest)
{
    struct replay *r = &h->tool.replay;
    size_t index = find_first_snapshot(h, oldest);
    bool ok = true;
    int rc = replay_load(r, index);
    while (rc == -EBADMSG && index > oldest) { /* Apache's server may still be writing it */
        rc = replay_load(r, --index);
    }
    for (;;) {
        bool is_loaded = rc == 0;
        rc = is_loaded ? list_txns(h) : rc;
        if (rc == 0) {
            return ok;
        }
        ok = false;
        history_tool_note(&h->tool, "changes are missing: %s", r->error);
        index = is_loaded ? replay_count_snapshots(r, r->zxid) : index + 1;
        if (index == r->snapshots.count) {
            return false;
        }
        history_tool_note(&h->tool, "continuing after zxid 0x%" PRIx64,
                          (uint64_t)r->snapshots.files[index].zxid);
        rc = replay_load(r, index);
    }
}

static bool is_before_history(const struct history_run *h, struct point p, int64_t oldest_zxid)
{
    int64_t oldest_ms = h->tool.oldest_ms;
    return p.kind == POINT_ZXID
               ? p.value < oldest_zxid
               : p.kind == POINT_TIME && (oldest_ms == 0 || p.value + 1 < oldest_ms);
}

/* False after a message if --since or --until asks for changes that have been purged. */
static bool check_range(struct history_run *h, size_t oldest)
{
    int64_t zxid = h->tool.replay.snapshots.files[oldest].zxid;
    bool is_early =
        zxid > 0 && is_before_history(h, h->since.kind != POINT_NONE ? h->since : h->until, zxid);
    if (is_early) {
        history_tool_note(&h->tool, "changes may be missing: %s is before the start of the history",
                          h->since.kind != POINT_NONE ? "--since" : "--until");
    }
    return !is_early;
}

static int run(struct history_run *h, const struct config *cfg)
{
    size_t oldest;
    h->root = strcmp(h->tool.path, "/") == 0 ? "" : h->tool.path;
    htable_init(&h->identities);
    bool ok = history_tool_begin(&h->tool, cfg, &oldest) && read_audit_logs(h, cfg);
    if (ok) {
        bool is_in_range = check_range(h, oldest);
        ok = list_changes(h, oldest) && is_in_range;
    }
    if (ok && !h->has_listed) {
        history_tool_note(&h->tool, "no change of %s found", h->tool.path);
    }
    audit_index_fini(&h->identities);
    return history_tool_end(&h->tool, ok);
}

int tool_history(int argc, char **argv)
{
    static const struct argp argp = { option_table, parse_option,      "PATH [ZOO.CFG]",
                                      program_doc,  tool_target_child, NULL,
                                      NULL };
    struct history_run h = { .audit_logs = xcalloc((size_t)argc, sizeof(char *)) };
    struct config *cfg = tool_config_parse(&argp, argc, argv, &h, &h.tool.target);
    int status = 2;
    if (cfg) {
        status = run(&h, cfg);
        config_free(cfg);
    }
    free(h.audit_logs);
    return status;
}
