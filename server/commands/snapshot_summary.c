/* SPDX-License-Identifier: Apache-2.0 */
#include <argp.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/number.h"
#include "server/commands/arguments.h"
#include "server/commands/snapshot_command.h"

enum { DEFAULT_DEPTH = 1 };

struct options {
    const char *path;
    const char *znode;
    int depth;
};

static const char program_doc[] =
    "Prints how many znodes are below each one of a snapshot file, and how many bytes of data. "
    "ZNODE is where to begin (default: /). DEPTH is how many levels below it are printed (default: "
    "1; 0: all); everything is counted in any case. Znodes without children are not printed.";

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct options *options = state->input;
    if (key == ARGP_KEY_END && !options->path) {
        argp_error(state, "a snapshot file is needed");
    }
    if (key != ARGP_KEY_ARG) {
        return key == ARGP_KEY_END ? 0 : ARGP_ERR_UNKNOWN;
    }
    if (state->arg_num == 0) {
        options->path = arg;
    } else if (state->arg_num == 1) {
        options->znode = arg;
    } else if (state->arg_num == 2) {
        int64_t depth = 0;
        if (!number_parse(arg, 10, 0, INT_MAX, &depth)) {
            argp_error(state, "%s is not a depth", arg);
        }
        options->depth = (int)depth;
    } else {
        argp_error(state, "too many arguments");
    }
    return 0;
}

static void print_dashes(int level)
{
    for (int i = 0; i < level; i++) {
        fputs("--", stdout);
    }
}

static void print_node(const struct snapshot_node *n, int level)
{
    print_dashes(level);
    printf(" %s\n", n->path[0] ? n->path : "/");
    print_dashes(level);
    printf("   children: %" PRId64 "\n", n->subtree_nodes - 1);
    print_dashes(level);
    printf("   data: %" PRId64 "\n", n->subtree_bytes);
}

/* A subtree stands in one piece, its root first. */
static void print_subtree(const struct snapshot_node *root, int depth)
{
    for (int64_t i = 0; i < root->subtree_nodes; i++) {
        int level = root[i].depth - root->depth;
        if (root[i].subtree_nodes > 1 && (depth == 0 || level <= depth)) {
            print_node(&root[i], level);
        }
    }
    printf("\n");
}

int snapshot_summary(int argc, char **argv)
{
    static const struct argp argp = { NULL,        parse_option, "SNAPSHOT [ZNODE [DEPTH]]",
                                      program_doc, NULL,         NULL,
                                      NULL };
    struct options options = { .znode = "/", .depth = DEFAULT_DEPTH };
    struct snapshot_nodes nodes;
    argp_err_exit_status = 2;
    if (arguments_parse(&argp, argc, argv, 0, &options) != 0) {
        return 2;
    }
    if (!snapshot_command_read(options.path, false, &nodes)) {
        return 1;
    }
    const struct snapshot_node *root = snapshot_nodes_find(&nodes, options.znode);
    if (root) {
        print_subtree(root, options.depth);
    } else {
        fprintf(stderr, "%s: there is no znode %s in it\n", options.path, options.znode);
    }
    int status = snapshot_command_end();
    status = root ? status : 1;
    snapshot_nodes_fini(&nodes);
    return status;
}
