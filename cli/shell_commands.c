/* SPDX-License-Identifier: Apache-2.0 */
/* Commands about the shell itself. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/number.h"
#include "common/version.h"
#include "cli/command_table.h"
#include "cli/print.h"

enum { HISTORY_SHOWN = 11 };

enum cli_status command_help(struct cli *cli, const struct command_args *args)
{
    (void)cli;
    const char *name = args->operand[0];
    if (name && !command_find(name)) {
        fprintf(stderr, "Command not found: %s (help lists them)\n", name);
        return CLI_MISUSED;
    }
    for (size_t i = 0; i < command_count; i++) {
        if (!name || strcmp(name, command_table[i].name) == 0) {
            printf("%s%s %s\n", name ? "" : "\t", command_table[i].name, command_table[i].usage);
        }
    }
    return CLI_OK;
}

/* The line that says so is the last one. */
enum cli_status command_history(struct cli *cli, const struct command_args *args)
{
    (void)args;
    size_t count = cli->line_count;
    for (size_t i = count > HISTORY_SHOWN ? count - HISTORY_SHOWN : 0; i < count; i++) {
        printf("%zu - %s\n", i, cli->line[i]);
    }
    return CLI_OK;
}

enum cli_status command_printwatches(struct cli *cli, const struct command_args *args)
{
    const char *wanted = args->operand[0];
    if (!wanted) {
        printf("printwatches is %s\n", cli->prints_watches ? "on" : "off");
        return CLI_OK;
    }
    if (strcmp(wanted, "on") != 0 && strcmp(wanted, "off") != 0) {
        return cli_show_usage("printwatches");
    }
    cli->prints_watches = strcmp(wanted, "on") == 0;
    return CLI_OK;
}

enum cli_status command_quit(struct cli *cli, const struct command_args *args)
{
    (void)args;
    cli->is_over = true;
    return CLI_OK;
}

/* The repeated line takes the place of the redo, so that redoing that number repeats it once more. */
enum cli_status command_redo(struct cli *cli, const struct command_args *args)
{
    if (!args->operand[0]) {
        return cli_show_usage("redo");
    }
    int64_t number;
    if (!number_parse(args->operand[0], 10, 0, (int64_t)cli->line_count - 2, &number)) {
        fputs("Command index out of range\n", stderr);
        return CLI_MISUSED;
    }
    struct words words;
    if (!words_split(cli->line[number], &words)) {
        return CLI_MISUSED; /* it has never been run either */
    }
    enum cli_status status = CLI_MISUSED;
    if (strcmp(words.word[0], "redo") == 0) {
        fputs("No redoing redos\n", stderr);
    } else {
        cli_rename_line(cli, cli->line[number]);
        status = cli_run_words(cli, words.word, words.count);
    }
    words_free(&words);
    return status;
}

enum cli_status command_version(struct cli *cli, const struct command_args *args)
{
    (void)args;
    if (cli->has_json) {
        print_json(json_pack("{s:s, s:s}", "version", ZKFS_VERSION, "date", ZKFS_VERSION_DATE));
    } else {
        printf("zkcli version: %s, released on %s\n", ZKFS_VERSION, ZKFS_VERSION_DATE);
    }
    return CLI_OK;
}
