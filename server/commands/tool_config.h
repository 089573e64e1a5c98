/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_TOOL_CONFIG_H
#define SERVER_COMMANDS_TOOL_CONFIG_H

/*
 * Which server a tool is for: the option --config and the argument ZOO.CFG mean what they mean to all
 * commands of zkserver (instance.h). process.h finds the server itself.
 */
#include <argp.h>

#include "server/config/config.h"

struct tool_target {
    char *config_dir;  /* NULL: not given */
    char *config_name; /* likewise */
    char *log_dir;     /* likewise; only with tool_source_child */
};

/* What a tool's argp has as its one child, with a struct tool_target as that child's input: it takes --config, and
 * the argument that the tool leaves to it. */
extern const struct argp_child tool_target_child[];
/* The same with --log-dir, for data_source.h. */
extern const struct argp_child tool_source_child[];

/* Parses a tool's command line into options, and reads the configuration of target, which is in there. NULL: it has
 * said why not, and the exit status is 2. */
struct config *tool_config_parse(const struct argp *argp, int argc, char **argv, void *options,
                                 const struct tool_target *target);

#endif
