/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_CLI_H
#define CLI_CLI_H

/*
 * START HERE: what the shell's parts share.
 *
 *      main.c      options; one command, or lines from the terminal (shell.c) or from a pipe
 *      cli.c       a line -> words -> the command's entry in command_table.c
 *      *_commands.c  each command: asks client.h, prints the answer
 *      subtree.h   export, import, diff and cp
 *      client.h    the session with the ensemble
 *
 * Results go to standard output, everything else to standard error. One thread.
 */
#include <stdbool.h>
#include <stddef.h>

#include "cli/client.h"
#include "cli/command_args.h"
#include "cli/words.h"

/* What a command came to; also zkcli's exit status. */
enum cli_status {
    CLI_OK = 0,
    CLI_FAILED = 1,    /* the server refused it */
    CLI_MISUSED = 2,   /* no such command, option or path */
    CLI_NO_SERVER = 3, /* no answer: a write may have been carried out */
};

struct cli {
    struct client client;
    bool has_json;          /* results as JSON */
    bool has_terminal;      /* somebody types */
    bool stdin_is_commands; /* and no data can come from there */
    bool prints_watches;
    bool is_over; /* quit was entered */
    int failure;  /* what the last command was refused with; ZOK: nothing */
    char **line;  /* what was entered, by its number; owned, with the strings */
    size_t line_count;
    void (*before_event)(void *arg); /* NULL, or makes room on the terminal */
    void *before_event_arg;
};

void cli_init(struct cli *cli);
void cli_fini(struct cli *cli);

/* Runs a line as typed: it gets the next number. An empty one does nothing. */
enum cli_status cli_run_line(struct cli *cli, const char *line);
/* word[0] is the command; word[count] is NULL. */
enum cli_status cli_run_words(struct cli *cli, char *const *word, size_t count);

/* The line that is running now shall be remembered as another one. */
void cli_rename_line(struct cli *cli, const char *line);

/* For commands: says on standard error why the request failed, in zkCli's words. path: what it was
 * about, or NULL. */
enum cli_status cli_refuse(struct cli *cli, int rc, const char *path);
/* Says what to do if the command was refused; is_reached: a server was there for it. A script in a pipe is spared: it
 * may have been written for zkCli.sh, which prints no such line. */
void cli_advise(const struct cli *cli, const char *command, bool is_reached);
/* Says how the command is used; returns CLI_MISUSED. */
enum cli_status cli_show_usage(const char *command);
/* False: it is none, and standard error says why. */
bool cli_check_path(const char *path);
/* The number in text, from min to max; false: it is none, and standard error says that what must be one. */
bool cli_read_number(const char *text, const char *what, int64_t min, int64_t max, int64_t *number);
/* Begins a session with one of the hosts, which the user has typed; says what is wrong with them. Waits for no server. */
enum cli_status cli_connect(struct cli *cli, const char *hosts);
/* Waits for the answer: CLI_OK, or says why not and frees it. */
enum cli_status cli_wait(struct cli *cli, struct answer *a, const char *path);

#endif
