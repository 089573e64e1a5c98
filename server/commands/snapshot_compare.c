/* SPDX-License-Identifier: Apache-2.0 */
#include <argp.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/line_read.h"
#include "common/number.h"
#include "common/xalloc.h"
#include "server/commands/arguments.h"
#include "server/commands/snapshot_command.h"

struct options {
    const char *paths[2]; /* left and right */
    int64_t bytes;        /* what differs by more is printed; -1: not given */
    int64_t nodes;
    bool is_debug;
    bool is_interactive;
};

/* One of the two files. Its nodes level by level, in each level by their paths. */
struct side {
    struct snapshot_nodes tree;
    const struct snapshot_node **levels; /* owned */
    size_t *starts; /* owned; of each level in it, and of one behind the last */
};

/* Some nodes of a side, by their paths. */
struct row {
    const struct snapshot_node **nodes;
    size_t count;
};

static const struct argp_option option_table[] = {
    { "left", 'l', "SNAPSHOT", 0, "the left snapshot file", 0 },
    { "right", 'r', "SNAPSHOT", 0, "the right snapshot file", 0 },
    { "bytes", 'b', "N", 0, "print subtrees whose data differ in size by more than N bytes", 0 },
    { "nodes", 'n', "N", 0, "... or whose numbers of znodes differ by more than N", 0 },
    { "debug", 'd', NULL, 0, "also print each comparison and the znodes below the thresholds", 0 },
    { "interactive", 'i', NULL, 0, "ask which level or znode to print next", 0 },
    { 0 },
};

static const char program_doc[] =
    "Reports where the trees of two snapshot files have grown or shrunk, level by level.\v"
    "-l, -r, -b and -n are required.";

static int64_t parse_threshold(struct argp_state *state, const char *arg)
{
    int64_t value = 0;
    if (!number_parse(arg, 10, 0, INT64_MAX, &value)) {
        argp_error(state, "%s is not a number of bytes or znodes", arg);
    }
    return value;
}

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct options *options = state->input;
    switch (key) {
    case 'l':
        options->paths[0] = arg;
        return 0;
    case 'r':
        options->paths[1] = arg;
        return 0;
    case 'b':
        options->bytes = parse_threshold(state, arg);
        return 0;
    case 'n':
        options->nodes = parse_threshold(state, arg);
        return 0;
    case 'd':
        options->is_debug = true;
        return 0;
    case 'i':
        options->is_interactive = true;
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "too many arguments");
        return 0;
    case ARGP_KEY_END:
        if (!options->paths[0] || !options->paths[1] || options->bytes < 0 || options->nodes < 0) {
            argp_error(state, "-l, -r, -b and -n are needed");
        }
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

/* ---- the two sides --------------------------------------------------------------------------- */

static int compare_levels(const void *one, const void *other)
{
    const struct snapshot_node *a = *(const struct snapshot_node *const *)one;
    const struct snapshot_node *b = *(const struct snapshot_node *const *)other;
    return a->depth != b->depth ? a->depth - b->depth : strcmp(a->path, b->path);
}

static bool open_side(const char *path, struct side *s)
{
    const struct snapshot_nodes *tree = &s->tree;
    if (!snapshot_command_read(path, false, &s->tree)) {
        return false;
    }
    s->levels = xcalloc(tree->count, sizeof(struct snapshot_node *));
    s->starts = xcalloc((size_t)tree->depth_count + 1, sizeof(*s->starts));
    for (size_t i = 0; i < tree->count; i++) {
        s->levels[i] = &tree->nodes[i];
        s->starts[tree->nodes[i].depth + 1]++;
    }
    for (int i = 0; i < tree->depth_count; i++) {
        s->starts[i + 1] += s->starts[i];
    }
    qsort(s->levels, tree->count, sizeof(struct snapshot_node *), compare_levels);
    const char *slash = strrchr(path, '/');
    printf("Deserialized snapshot in %s in %f seconds\nProcessed data tree in %f seconds\n",
           slash ? slash + 1 : path, (double)tree->read_us / 1e6, (double)tree->order_us / 1e6);
    return true;
}

static void close_side(struct side *s)
{
    free(s->levels);
    free(s->starts);
    snapshot_nodes_fini(&s->tree);
}

static void print_side(const struct side *s)
{
    printf("Node count: %zu\nTotal size: %" PRId64 "\nMax depth: %d\n", s->tree.count,
           s->tree.nodes[0].subtree_bytes, s->tree.depth_count);
    for (int i = 0; i < s->tree.depth_count; i++) {
        printf("Count of nodes at depth %d: %zu\n", i, s->starts[i + 1] - s->starts[i]);
    }
    printf("\n");
}

static struct row row_at(const struct side *s, int depth)
{
    if (depth >= s->tree.depth_count) {
        return (struct row){ NULL, 0 };
    }
    return (struct row){ s->levels + s->starts[depth], s->starts[depth + 1] - s->starts[depth] };
}

/* Nodes with one parent stand together in their level. */
static struct row row_below(const struct side *s, const struct snapshot_node *parent)
{
    struct row row = { NULL, 0 };
    if (!parent) {
        return row;
    }
    struct row level = row_at(s, parent->depth + 1);
    size_t index = (size_t)(parent - s->tree.nodes);
    for (size_t i = 0; i < level.count; i++) {
        if (level.nodes[i]->parent == index) {
            row.nodes = row.count == 0 ? level.nodes + i : row.nodes;
            row.count++;
        }
    }
    return row;
}

/* ---- comparing ------------------------------------------------------------------------------- */

static void print_one(const struct options *o, const char *side, const struct snapshot_node *n)
{
    if (n->subtree_bytes > o->bytes || n->subtree_nodes - 1 > o->nodes) {
        printf("Node %s found only in %s tree. Descendant size: %" PRId64
               ". Descendant count: %" PRId64 "\n",
               n->path, side, n->subtree_bytes, n->subtree_nodes - 1);
    } else if (o->is_debug || o->is_interactive) {
        printf("Filtered %s node %s of size %" PRId64 "\n", side, n->path, n->subtree_bytes);
    }
}

static void print_both(const struct options *o, const struct snapshot_node *left,
                       const struct snapshot_node *right)
{
    int64_t bytes = right->subtree_bytes - left->subtree_bytes;
    int64_t nodes = right->subtree_nodes - left->subtree_nodes;
    if (llabs(bytes) > o->bytes || llabs(nodes) > o->nodes) {
        printf("Node %s found in both trees. Delta: %" PRId64 " bytes, %" PRId64 " descendants\n",
               left->path, bytes, nodes);
    } else if (o->is_debug || o->is_interactive) {
        printf("Filtered node %s of left size %" PRId64 ", right size %" PRId64 "\n", left->path,
               left->subtree_bytes, right->subtree_bytes);
    }
}

static int order(const struct options *o, const struct snapshot_node *left,
                 const struct snapshot_node *right)
{
    int order = strcmp(left->path, right->path);
    if (o->is_debug) {
        printf("Comparing %s to %s\n%s\n", left->path, right->path,
               order < 0   ? "left is less"
               : order > 0 ? "right is less"
                           : "same");
    }
    return order;
}

static void compare_rows(const struct options *o, struct row left, struct row right)
{
    size_t l = 0;
    size_t r = 0;
    while (l < left.count || r < right.count) {
        int which = l == left.count    ? 1
                    : r == right.count ? -1
                                       : order(o, left.nodes[l], right.nodes[r]);
        if (which < 0) {
            print_one(o, "left", left.nodes[l++]);
        } else if (which > 0) {
            print_one(o, "right", right.nodes[r++]);
        } else {
            print_both(o, left.nodes[l++], right.nodes[r++]);
        }
    }
}

static void compare_depth(const struct options *o, const struct side sides[2], int depth)
{
    printf("Analysis for depth %d\n", depth);
    compare_rows(o, row_at(&sides[0], depth), row_at(&sides[1], depth));
}

static void compare_children(const struct options *o, const struct side sides[2], const char *path)
{
    const struct snapshot_node *left = snapshot_nodes_find(&sides[0].tree, path);
    const struct snapshot_node *right = snapshot_nodes_find(&sides[1].tree, path);
    printf("Analysis for node %s\n", path);
    if (!left && !right) {
        printf("Path %s is neither found in left tree nor right tree.\n", path);
    }
    compare_rows(o, row_below(&sides[0], left), row_below(&sides[1], right));
}

static void print_thresholds(const struct options *o)
{
    printf("Printing analysis for nodes difference larger than %" PRId64
           " bytes or node count difference larger than %" PRId64 ".\n",
           o->bytes, o->nodes);
}

/* ---- interactive ----------------------------------------------------------------------------- */

static const char menu[] = "- Press enter to move to print current depth layer;\n"
                           "- Type a number to jump to and print all nodes at a given depth;\n"
                           "- Enter an ABSOLUTE path to print the immediate subtree of a node. "
                           "Path must start with '/'.\n";

/* Carries one line out. Returns the level that comes next. */
static int answer(const struct options *o, const struct side sides[2], char *line, int depth,
                  int depth_count)
{
    char *end;
    long wanted = strtol(line, &end, 10);
    if (!*line) {
        compare_depth(o, sides, depth);
        depth++;
    } else if (*line == '/') {
        compare_children(o, sides, line);
    } else if (*end) {
        printf("Input %s is not valid. Depth must be in range [0, %d]. Path must be an absolute "
               "path which starts with '/'.\n",
               line, depth_count - 1);
    } else if (wanted < 0 || wanted >= depth_count) {
        printf("Depth must be in range [0, %d]\n", depth_count - 1);
        return depth;
    } else {
        depth = (int)wanted;
        compare_depth(o, sides, depth);
    }
    printf("\n");
    return depth;
}

static void ask(const struct options *o, const struct side sides[2], int depth_count)
{
    enum { ANSWER_BYTES_MAX = 1 << 20 };
    char *line = NULL;
    size_t cap = 0;
    int depth = 0;
    while (depth < depth_count) {
        printf("Current depth is %d\n%s", depth, menu);
        fflush(stdout);
        if (line_read(&line, &cap, ANSWER_BYTES_MAX, stdin) <= 0) {
            break;
        }
        line[strcspn(line, "\n")] = '\0';
        print_thresholds(o);
        depth = answer(o, sides, line, depth, depth_count);
    }
    free(line);
}

/* ---- the command ----------------------------------------------------------------------------- */

static void compare_sides(const struct options *o, const struct side sides[2])
{
    int depths[2] = { sides[0].tree.depth_count, sides[1].tree.depth_count };
    int depth_count = depths[0] > depths[1] ? depths[0] : depths[1];
    print_side(&sides[0]);
    print_side(&sides[1]);
    if (o->is_interactive) {
        ask(o, sides, depth_count);
    } else {
        print_thresholds(o);
        for (int depth = 0; depth < depth_count; depth++) {
            compare_depth(o, sides, depth);
        }
    }
    printf("All layers compared.\n");
}

int snapshot_compare(int argc, char **argv)
{
    static const struct argp argp = { option_table, parse_option, NULL, program_doc,
                                      NULL,         NULL,         NULL };
    struct options options = { .bytes = -1, .nodes = -1 };
    struct side sides[2] = { 0 };
    argp_err_exit_status = 2;
    if (arguments_parse(&argp, argc, argv, 0, &options) != 0) {
        return 2;
    }
    printf("Successfully parsed options!\n");
    bool is_open = open_side(options.paths[0], &sides[0]) && open_side(options.paths[1], &sides[1]);
    if (is_open) {
        compare_sides(&options, sides);
    }
    close_side(&sides[0]);
    close_side(&sides[1]);
    int status = snapshot_command_end();
    return is_open ? status : 1;
}
