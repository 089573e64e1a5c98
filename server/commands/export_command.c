/* SPDX-License-Identifier: Apache-2.0 */
/* zkserver export: writes a subtree as it was at a past point, for `zkcli import`. */
#include <inttypes.h>
#include <stdlib.h>

#include "common/clock.h"
#include "common/proto/export.h"
#include "common/xalloc.h"
#include "server/commands/history_tool.h"
#include "server/commands/point_text.h"
#include "server/commands/tools.h"
#include "server/store/past_tree.h"

enum { OPTION_AT = 256, OPTION_BEFORE };

struct export_run {
    struct history_tool tool;
    struct point at;
    int64_t znode_count;
    int64_t ephemeral_count;
    int64_t typed_count; /* containers and TTL znodes */
    bool is_inexact;
};

static const struct argp_option option_table[] = {
    { "at", OPTION_AT, "POINT", 0, "include the changes up to POINT (default: the whole log)", 0 },
    { "before", OPTION_BEFORE, "POINT", 0, "the same, without the change at POINT", 0 },
    { 0 },
};

static const char program_doc[] =
    "Writes the subtree at PATH as it was at a past point, for `zkcli import`. Only reads the "
    "data directory of ZOO.CFG, which may be Apache's; the server may be running.\v"
    "POINT is " POINT_FORMS ". `zkserver history` lists the changes with their zxids.";

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct export_run *e = state->input;
    if (key != OPTION_AT && key != OPTION_BEFORE) {
        return history_tool_parse(&e->tool, key, arg, state);
    }
    if (e->at.kind != POINT_NONE) {
        argp_error(state, "only one of --at and --before may be given");
    }
    e->at = history_tool_parse_point(&e->tool, arg, state);
    e->at.value -= key == OPTION_BEFORE;
    return 0;
}

/* ---- the walk, without recursion: a path may have 500,000 components ------------------------- */

struct visit {
    const struct znode *node;
    size_t parent_len; /* of the parent's relative path */
};

struct stack {
    struct visit *visits;
    size_t count;
    size_t cap;
};

static struct slice name_of(const struct znode *n)
{
    return (struct slice){ (const uint8_t *)n->name, n->name_len };
}

static int compare_descending(const void *a, const void *b)
{
    return export_compare_paths(name_of(((const struct visit *)b)->node),
                                name_of(((const struct visit *)a)->node));
}

static void push_children(struct stack *s, const struct znode *n, size_t path_len)
{
    size_t first = s->count;
    for (const struct znode *child = n->first_child; child; child = child->next_sibling) {
        if (s->count == s->cap) {
            s->cap = 2 * s->cap + 64;
            s->visits = xrealloc(s->visits, s->cap * sizeof(*s->visits));
        }
        s->visits[s->count++] = (struct visit){ child, path_len };
    }
    if (s->count > first) {
        qsort(s->visits + first, s->count - first, sizeof(*s->visits), compare_descending);
    }
}

static void put_znode(struct export_run *e, const struct znode *n, struct slice path)
{
    const struct data_tree *tree = e->tool.replay.tree;
    struct znode_stat stat = data_tree_stat(tree, n);
    if (stat.ephemeral_owner != 0) {
        e->ephemeral_count++;
        return;
    }
    const struct export_znode record = { path, znode_data(n), data_tree_acl(tree, n),
                                         export_sequence(stat.cversion, stat.num_children) };
    e->znode_count++;
    e->typed_count += n->stat.ephemeral_owner != 0;
    if (!export_put_znode(&e->tool.out, &record)) {
        e->is_inexact = true;
        history_tool_note(&e->tool,
                          "cannot keep the ACL of %.*s in %s: an id is masked or not UTF-8",
                          (int)path.len, (const char *)path.data, e->tool.path);
    }
}

static void put_subtree(struct export_run *e, const struct znode *top)
{
    const struct znode *system =
        data_tree_find(e->tool.replay.tree, slice_of_str(EXPORT_SYSTEM_PATH));
    struct stack stack = { 0 };
    struct buf path = BUF_EMPTY;
    export_put_header(&e->tool.out);
    put_znode(e, top, slice_of_str("/"));
    push_children(&stack, top, 0);
    while (stack.count > 0 && history_tool_drain(&e->tool)) {
        struct visit v = stack.visits[--stack.count];
        if (v.node != system) {
            path.len = v.parent_len;
            buf_append_str(&path, "/");
            buf_append(&path, v.node->name, (size_t)v.node->name_len);
            put_znode(e, v.node, (struct slice){ path.data, (int32_t)path.len });
            push_children(&stack, v.node, path.len);
        }
    }
    export_put_end(&e->tool.out);
    buf_fini(&path);
    free(stack.visits);
}

static bool run(struct export_run *e)
{
    struct history_tool *t = &e->tool;
    struct past_tree past;
    if (past_tree_load(&t->replay, e->at, t->path, &past) != 0) {
        history_tool_note(t, "cannot export %s: %s", t->path, t->replay.error);
        return false;
    }
    const struct znode *top = data_tree_find(t->replay.tree, slice_of_str(t->path));
    if (!top || data_tree_stat(t->replay.tree, top).ephemeral_owner != 0) {
        history_tool_note(t, "cannot export %s: it %s at zxid 0x%" PRIx64 "; see zkserver history",
                          t->path, top ? "was ephemeral" : "did not exist", (uint64_t)past.zxid);
        return false;
    }
    put_subtree(e, top);
    if (e->typed_count > 0) {
        history_tool_note(t, "%" PRId64 " container or TTL znode%s exported as persistent",
                          e->typed_count, e->typed_count == 1 ? " is" : "s are");
    }
    if (t->out_errno == 0) {
        char time[32];
        clock_format_utc(past.time_ms, time);
        history_tool_note(
            t, "%s at zxid 0x%" PRIx64 "%s%s: znodes=%" PRId64 " skipped_ephemerals=%" PRId64,
            t->path, (uint64_t)past.zxid, past.time_ms ? ", " : "", past.time_ms ? time : "",
            e->znode_count, e->ephemeral_count);
    }
    return !e->is_inexact;
}

int tool_export(int argc, char **argv)
{
    static const struct argp argp = { option_table, parse_option,      "PATH [ZOO.CFG]",
                                      program_doc,  tool_target_child, NULL,
                                      NULL };
    struct export_run e = { 0 };
    struct config *cfg = tool_config_parse(&argp, argc, argv, &e, &e.tool.target);
    if (!cfg) {
        return 2;
    }
    size_t oldest;
    int status = history_tool_end(&e.tool, history_tool_begin(&e.tool, cfg, &oldest) && run(&e));
    config_free(cfg);
    return status;
}
