/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/tool_config.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/commands/arguments.h"
#include "server/commands/instance.h"

enum { OPTION_LOG_DIR = 512 };

/* The first one is only for tool_source_child. */
static const struct argp_option option_table[] = {
    { "log-dir", OPTION_LOG_DIR, "DIR", 0, "where the transaction log of SOURCE is", 0 },
    { "config", 'C', "DIR", 0, "configuration directory, as for zkserver itself", 0 },
    { 0 },
};

static error_t parse_option(int key, char *arg, struct argp_state *state)
{
    struct tool_target *target = state->input;
    if (key == 'C') {
        target->config_dir = arg;
    } else if (key == OPTION_LOG_DIR) {
        target->log_dir = arg;
    } else if (key == ARGP_KEY_ARG) {
        if (target->config_name) {
            argp_error(state, "too many arguments");
        }
        target->config_name = arg;
    } else {
        return ARGP_ERR_UNKNOWN;
    }
    return 0;
}

static const struct argp target_argp = { .options = option_table + 1, .parser = parse_option };
static const struct argp source_argp = { .options = option_table, .parser = parse_option };

const struct argp_child tool_target_child[] = { { &target_argp, 0, NULL, 0 }, { 0 } };
const struct argp_child tool_source_child[] = { { &source_argp, 0, NULL, 0 }, { 0 } };

struct config *tool_config_parse(const struct argp *argp, int argc, char **argv, void *options,
                                 const struct tool_target *target)
{
    struct config_report report = { 0 };
    argp_err_exit_status = 2;
    if (arguments_parse(argp, argc, argv, 0, options) != 0) {
        return NULL;
    }
    char *path = instance_config_path(target->config_name, target->config_dir);
    struct config *cfg = config_load(path, &report);
    for (size_t i = 0; i < report.error_count; i++) {
        fprintf(stderr, "%s\n", report.errors[i]);
    }
    config_report_fini(&report);
    free(path);
    return cfg;
}
