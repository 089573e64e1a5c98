/* SPDX-License-Identifier: Apache-2.0 */
/* zkserver loglevel: how much a running server writes into its log. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "common/log.h"
#include "server/commands/process.h"
#include "server/commands/tool_config.h"
#include "server/commands/tools.h"

struct options {
    struct tool_target target;
    const char *level_name;
    int level; /* enum log_level */
};

static const char program_doc[] =
    "Sets the log level of the running server of ZOO.CFG: error, warn, info, debug or trace; each "
    "includes those before it. The change lasts until the server exits.";

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct options *options = state->input;
    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &options->target;
        return 0;
    case ARGP_KEY_ARG:
        if (options->level_name) {
            return ARGP_ERR_UNKNOWN; /* the configuration */
        }
        options->level_name = arg;
        options->level = log_level_parse(arg);
        return 0;
    case ARGP_KEY_END:
        if (!options->level_name) {
            argp_error(state, "a level is needed: error, warn, info, debug or trace");
        }
        if (options->level < 0) {
            argp_error(state, "unknown log level %s", options->level_name);
        }
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

int tool_loglevel(int argc, char **argv)
{
    static const struct argp argp = { NULL,        parse_option,      "LEVEL [ZOO.CFG]",
                                      program_doc, tool_target_child, NULL,
                                      NULL };
    struct options options = { 0 };
    struct config *cfg = tool_config_parse(&argp, argc, argv, &options, &options.target);
    if (!cfg) {
        return 2;
    }
    pid_t pid = process_find(cfg);
    if (pid == 0) {
        fprintf(stderr, "no server runs on %s\n", cfg->data_dir);
    }
    config_free(cfg);
    if (pid == 0) {
        return 1;
    }
    int err = process_signal(pid, SIGRTMIN + options.level);
    if (err != 0) {
        fprintf(stderr, "the log level of process %d cannot be changed: %s\n", (int)pid,
                err == -ENOTSUP ? "it is not a zkserver" : strerror(-err));
        return 1;
    }
    printf("process %d: log level %s\n", (int)pid, options.level_name);
    return 0;
}
