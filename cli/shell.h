/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_SHELL_H
#define CLI_SHELL_H

/* Lines from a terminal, with editing, history and completion (libedit), or from a pipe. */
#include "cli/cli.h"

/* Both run lines until quit or the end of the input, and return what the last command came to. */
enum cli_status shell_run_terminal(struct cli *cli);
/* ends_at_failure: the first command that fails is the last one, and standard error has its line. */
enum cli_status shell_run_pipe(struct cli *cli, bool ends_at_failure);

#endif
