/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/history_tool.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/clock.h"
#include "common/proto/path.h"
#include "common/xalloc.h"
#include "server/commands/point_text.h"

enum { OUTPUT_BYTES = 64 * 1024 };

/* NOLINTNEXTLINE(readability-non-const-parameter): as argp wants it */
error_t history_tool_parse(struct history_tool *t, int key, char *arg, struct argp_state *state)
{
    if (key == ARGP_KEY_INIT) {
        state->child_inputs[0] = &t->target;
        t->now_ms = clock_wall_ms();
    } else if (key == ARGP_KEY_ARG && !t->path) {
        if (!path_is_valid(slice_of_str(arg))) {
            argp_error(state, "%s is not a znode path, such as /app/db", arg);
        }
        t->path = arg;
    } else if (key == ARGP_KEY_END && !t->path) {
        argp_error(state, "PATH is missing");
    } else {
        return ARGP_ERR_UNKNOWN;
    }
    return 0;
}

struct point history_tool_parse_point(const struct history_tool *t, const char *arg,
                                      struct argp_state *state)
{
    struct point point;
    const char *error = point_parse(arg, t->now_ms, &point);
    if (error) {
        argp_error(state, "%s %s", arg, error);
    }
    return point;
}

bool history_tool_begin(struct history_tool *t)
{
    file_progress_init(&t->progress);
    const struct replay_options options = {
        .fs = &t->progress.fs,
        .files = t->source.files,
        .tree = { .hash_seed = (uint64_t)clock_now_us() },
        .now_ms = t->now_ms,
    };
    if (replay_init(&t->replay, &options) != 0) {
        history_tool_note(t, "%s", t->replay.error);
        return false;
    }
    char time[32];
    t->oldest = replay_find_oldest(&t->replay, &t->oldest_ms);
    clock_format_utc(t->oldest_ms, time);
    history_tool_note(t, "history reaches back to zxid 0x%" PRIx64 "%s%s",
                      (uint64_t)t->replay.snapshots.files[t->oldest].zxid, t->oldest_ms ? ", " : "",
                      t->oldest_ms ? time : "");
    return true;
}

bool history_tool_is_early(const struct history_tool *t, struct point p)
{
    if (p.kind == POINT_ZXID) {
        return p.value < t->replay.snapshots.files[t->oldest].zxid;
    }
    return p.kind == POINT_TIME && (t->oldest_ms == 0 || p.value < t->oldest_ms);
}

bool history_tool_check_not_late(struct history_tool *t, const char *option, struct point p)
{
    struct replay *r = &t->replay;
    if (p.kind == POINT_TIME && p.value > t->now_ms) {
        history_tool_note(t, "%s is in the future", option);
        return false;
    }
    if (p.kind != POINT_ZXID) {
        return true;
    }
    struct txn txn;
    int rc = 1;
    replay_seek(r, r->snapshots.files[r->snapshots.count - 1].zxid);
    while (rc == 1 && r->zxid < p.value) {
        rc = replay_read(r, &txn);
    }
    if (rc == 0) {
        history_tool_note(t, "%s is after the end of the log, zxid 0x%" PRIx64, option,
                          (uint64_t)r->zxid);
    }
    /* A read error is not reported here, because history_tool_walk reports it later. */
    return rc != 0;
}

/* ---- walking the log ------------------------------------------------------------------------- */

int history_tool_apply(struct history_tool *t, const struct txn *txn, txn_op_fn *fn, void *arg)
{
    struct replay *r = &t->replay;
    if (txn->hdr.type == OP_CLOSE_SESSION) {
        data_tree_apply(r->tree, txn, NULL);
    }
    txn_for_each_op(txn, fn, arg);
    int rc = replay_check(r, txn);
    if (rc != 0) {
        replay_seek(r, r->previous_zxid);
    }
    return rc;
}

int history_tool_check_end(struct history_tool *t)
{
    struct replay *r = &t->replay;
    if (replay_count_snapshots(r, r->zxid) < r->snapshots.count) {
        return replay_fail(r, -ENODATA, "the log in %s has a gap after zxid 0x%" PRIx64, r->log_dir,
                           (uint64_t)r->zxid);
    }
    if (r->digest == REPLAY_DIFFERS) {
        return replay_fail(r, -ENODATA, "the log in %s does not fit its snapshot (digest mismatch)",
                           r->log_dir);
    }
    return 0;
}

static size_t find_first_snapshot(const struct history_tool *t, struct point since)
{
    int64_t zxid = since.kind == POINT_ZXID ? since.value : -1;
    if (since.kind == POINT_TIME && replay_find_file_at(&t->replay, since.value, &zxid) != 0) {
        return t->oldest;
    }
    size_t count = replay_count_snapshots(&t->replay, zxid);
    return count > t->oldest ? count - 1 : t->oldest;
}

bool history_tool_walk(struct history_tool *t, struct point since, history_stretch_fn *fn,
                       void *arg)
{
    struct replay *r = &t->replay;
    size_t index = find_first_snapshot(t, since);
    bool is_complete = true;
    int rc = replay_load(r, index);
    /* If the snapshot looks damaged, try an older one. Apache's server may still be writing the
     * file. */
    while (rc == -EBADMSG && index > t->oldest) {
        rc = replay_load(r, --index);
    }
    t->is_after_loss = index == t->oldest && r->snapshots.files[index].zxid > 0;
    t->removal_gap_zxid = -1;
    for (;;) {
        uint64_t sum = 0;
        uint64_t deletions = 0;
        if (rc != 0) {
            index++;
        } else if ((rc = fn(arg)) == 0) {
            return is_complete;
        } else {
            index = replay_count_snapshots(r, r->zxid);
            sum = rc == -ENODATA ? replay_sum_subtree(r, t->path) : 0;
            deletions = rc == -ENODATA ? replay_sum_deletions(r, t->path, r->zxid) : 0;
        }
        int64_t gap_zxid = r->zxid;
        if (index == r->snapshots.count) {
            t->removal_gap_zxid = gap_zxid;
            history_tool_note(t, "changes are missing: %s", r->error);
            return false;
        }
        char *error = xstrdup(r->error);
        rc = replay_load(r, index);
        t->is_after_loss = rc != 0 || sum == 0 || sum != replay_sum_subtree(r, t->path);
        if (t->is_after_loss) {
            is_complete = false;
            if (rc != 0 || deletions != replay_sum_deletions(r, t->path, gap_zxid)) {
                t->removal_gap_zxid = gap_zxid;
            }
            history_tool_note(t, "changes are missing: %s", error);
            history_tool_note(t, "continuing after zxid 0x%" PRIx64,
                              (uint64_t)r->snapshots.files[index].zxid);
        }
        free(error);
    }
}

/* ---- output ---------------------------------------------------------------------------------- */

static void flush(struct history_tool *t)
{
    size_t len = buf_readable(&t->out);
    progress_end(&t->progress.line);
    if (len > 0 && t->out_errno == 0 &&
        (fwrite(buf_head(&t->out), 1, len, stdout) != len || fflush(stdout) != 0)) {
        t->out_errno = errno;
    }
    buf_reset(&t->out);
}

bool history_tool_drain(struct history_tool *t)
{
    if (buf_readable(&t->out) >= OUTPUT_BYTES) {
        flush(t);
    }
    return t->out_errno == 0;
}

void history_tool_note(struct history_tool *t, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    char *text = xvasprintf(fmt, ap);
    va_end(ap);
    flush(t);
    fprintf(stderr, "%s\n", text);
    free(text);
}

int history_tool_end(struct history_tool *t, bool ok)
{
    flush(t);
    if (t->out_errno != 0) {
        history_tool_note(t, "cannot write to standard output: %s", strerror(t->out_errno));
    }
    buf_fini(&t->out);
    replay_fini(&t->replay);
    file_progress_fini(&t->progress);
    data_source_fini(&t->source);
    return ok && t->out_errno == 0 ? 0 : 1;
}
