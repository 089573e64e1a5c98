/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/shell.h"

#include <ctype.h>
#include <errno.h>
#include <histedit.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <wchar.h>

#include "common/byte_order_mark.h"
#include "common/line_read.h"
#include "common/xalloc.h"
#include "cli/completion.h"
#include "cli/data_file.h"
#include "cli/interrupt.h"
#include "cli/line_history.h"

enum { FIRST_CONNECTION_MS = 2000, CANDIDATES_SHOWN = 200 };

struct shell {
    struct cli *cli;
    EditLine *el;
    struct line_history history;
    char prompt[512];
    bool is_line_cleared; /* an event took its place: it has to be drawn again */
    bool was_interrupted; /* ^C ended the line */
};

static struct shell *shell_of(EditLine *el)
{
    struct shell *shell;
    el_get(el, EL_CLIENTDATA, &shell);
    return shell;
}

static char *prompt(EditLine *el)
{
    struct shell *shell = shell_of(el);
    const struct client *client = &shell->cli->client;
    snprintf(shell->prompt, sizeof(shell->prompt), "[zk: %s(%s) %zu] ", client->hosts,
             client_state(client), shell->cli->line_count);
    return shell->prompt;
}

/* ---- the line that is being edited ----------------------------------------------------------- */

static int terminal_columns(void)
{
    struct winsize size;
    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80;
}

/* Removes it, which may take several rows, so that something can be printed in its place. */
static void clear_line(void *arg)
{
    struct shell *shell = arg;
    if (shell->is_line_cleared) {
        return;
    }
    const LineInfo *line = el_line(shell->el);
    size_t before_cursor = strlen(prompt(shell->el)) + (size_t)(line->cursor - line->buffer);
    size_t rows = before_cursor / (size_t)terminal_columns();
    if (rows > 0) {
        printf("\033[%zuA", rows);
    }
    fputs("\r\033[J", stdout);
    shell->is_line_cleared = true;
}

static void draw_line_again(struct shell *shell)
{
    if (shell->is_line_cleared) {
        fflush(stdout);
        shell->is_line_cleared = false;
        el_set(shell->el, EL_REFRESH);
    }
}

/* The rest of a character whose first byte is there. */
static int read_char(unsigned char first, wchar_t *c)
{
    char bytes[4] = { (char)first };
    size_t len = 1;
    for (;;) {
        mbstate_t state = { 0 };
        size_t used = mbrtowc(c, bytes, len, &state);
        if (used != (size_t)-2) {
            *c = used == (size_t)-1 ? L'?' : *c;
            return 1;
        }
        if (len == sizeof(bytes) || read(STDIN_FILENO, &bytes[len++], 1) != 1) {
            return 0;
        }
    }
}

/* libedit's source of characters. Events come in while it waits. */
static int on_want_char(EditLine *el, wchar_t *c)
{
    struct shell *shell = shell_of(el);
    while (!client_turn(&shell->cli->client, STDIN_FILENO, -1)) {
        if (interrupt_take()) {
            shell->was_interrupted = true;
            return 0;
        }
        if (interrupt_take_wakeup()) {
            fputs("\r\033[J", stdout);
            shell->is_line_cleared = true;
        }
        draw_line_again(shell);
    }
    draw_line_again(shell);
    unsigned char byte;
    ssize_t got = read(STDIN_FILENO, &byte, 1);
    return got == 1 ? read_char(byte, c) : 0;
}

/* ---- completion ------------------------------------------------------------------------------ */

static void show_candidates(const struct completion *c)
{
    size_t widest = 1;
    size_t count = c->count < CANDIDATES_SHOWN ? c->count : CANDIDATES_SHOWN;
    for (size_t i = 0; i < count; i++) {
        size_t len = strlen(c->candidate[i] + c->shown_from);
        widest = len > widest ? len : widest;
    }
    size_t per_row = (size_t)terminal_columns() / (widest + 2);
    per_row = per_row ? per_row : 1;
    for (size_t i = 0; i < count; i++) {
        bool is_last = i + 1 == count || (i + 1) % per_row == 0;
        printf("%-*s%s", is_last ? 0 : (int)widest + 2, c->candidate[i] + c->shown_from,
               is_last ? "\n" : "");
    }
    if (c->count > count) {
        printf("... and %zu more\n", c->count - count);
    }
}

static unsigned char on_tab(EditLine *el, int key)
{
    (void)key;
    struct shell *shell = shell_of(el);
    const LineInfo *info = el_line(el);
    char *line = xstrndup(info->buffer, (size_t)(info->cursor - info->buffer));
    struct completion c;
    completion_find(shell->cli, line, &c);
    unsigned char result = CC_REFRESH;
    if (c.count == 0) {
        result = CC_REFRESH_BEEP;
    } else if (strlen(c.text) > c.typed || c.count == 1) {
        el_deletestr(el, (int)c.typed);
        el_insertstr(el, c.text);
    } else {
        putchar('\n');
        show_candidates(&c);
        shell->is_line_cleared = true;
    }
    draw_line_again(shell);
    completion_free(&c);
    free(line);
    return result;
}

/* ---- the loop -------------------------------------------------------------------------------- */

static void begin(struct shell *shell)
{
    shell->el = el_init("zkcli", stdin, stdout, stderr);
    xalloc_check(shell->el != NULL);
    el_set(shell->el, EL_CLIENTDATA, shell);
    el_set(shell->el, EL_PROMPT, prompt);
    el_set(shell->el, EL_SIGNAL, 1);
    el_set(shell->el, EL_EDITOR, "emacs");
    /* Wide: el_set would make copies that nobody frees. */
    el_wset(shell->el, EL_ADDFN, L"zk-complete", L"Complete a command or a znode", on_tab);
    el_set(shell->el, EL_BIND, "^I", "zk-complete", NULL);
    el_set(shell->el, EL_BIND, "^R", "em-inc-search-prev", NULL);
    el_source(shell->el, NULL);
    el_wset(shell->el, EL_GETCFN, on_want_char);
    line_history_init(&shell->history);
    el_set(shell->el, EL_HIST, history, shell->history.lines);
}

/* The next line, or NULL at the end. The caller frees. */
static char *next_line(struct shell *shell)
{
    for (;;) {
        int len = 0;
        shell->cli->before_event_arg = shell;
        shell->cli->before_event = clear_line;
        const char *line = el_gets(shell->el, &len);
        shell->cli->before_event = NULL;
        if (line && len > 0) {
            return xstrndup(line, strcspn(line, "\n"));
        }
        putchar('\n');
        if (!shell->was_interrupted) {
            return NULL;
        }
        shell->was_interrupted = false;
    }
}

/* quit leaves the status of the command before it. */
static enum cli_status run_line(struct cli *cli, const char *line, enum cli_status before)
{
    enum cli_status status = cli_run_line(cli, line);
    return cli->is_over ? before : status;
}

enum cli_status shell_run_terminal(struct cli *cli)
{
    struct shell shell = { .cli = cli };
    enum cli_status status = CLI_OK;
    client_wait_connected(&cli->client, FIRST_CONNECTION_MS);
    begin(&shell);
    char *line;
    while (!cli->is_over && (line = next_line(&shell))) {
        if (*line) {
            line_history_add(&shell.history, line);
            status = run_line(cli, line, status);
        }
        interrupt_take(); /* a ^C that came too late */
        free(line);
    }
    line_history_fini(&shell.history);
    el_end(shell.el);
    return status;
}

/* Returns why neither this line nor any later one can be run, or NULL if they can. */
static const char *find_fault(const char *line, size_t len, int number)
{
    if (memchr(line, '\0', len)) {
        return "these commands have a NUL byte or are saved as UTF-16; save them as UTF-8";
    }
    const char *end = number == 1 ? memchr(line, '\r', len) : NULL;
    bool is_one_line = !end || end == line + len - 1 || line[len - 1] == '\n';
    return is_one_line ? NULL
                       : "these commands end in carriage returns alone; end them in newlines";
}

/* An upper bound on the number of words after the first. */
static size_t count_separators(const char *line)
{
    size_t count = 0;
    for (const char *at = line; *at; at++) {
        count += isspace((unsigned char)*at) || *at == '"' || *at == '\'';
    }
    return count;
}

enum cli_status shell_run_pipe(struct cli *cli, bool ends_at_failure)
{
    enum cli_status status = CLI_OK;
    char *line = NULL;
    size_t size = 0;
    ssize_t len = 0;
    bool goes_on = true;
    cli->stdin_is_commands = true;
    for (int number = 1;
         goes_on && !cli->is_over && (len = line_read(&line, &size, DATA_BYTES_MAX, stdin)) > 0;
         number++) {
        if (!data_fits_memory((size_t)len, count_separators(line))) {
            len = -ENOMEM;
            break;
        }
        const char *fault = find_fault(line, (size_t)len, number);
        if (fault) {
            fprintf(stderr, "zkcli: %s\n", fault);
            status = CLI_MISUSED;
            break;
        }
        line[len - (line[len - 1] == '\n')] = '\0';
        const char *command = line + (number == 1 ? byte_order_mark_len(line, strlen(line)) : 0);
        command += strspn(command, " \t");
        if (*command && *command != '#') {
            status = run_line(cli, command, status);
        }
        goes_on = status == CLI_OK || !ends_at_failure;
        if (!goes_on) {
            fprintf(stderr, "zkcli: ended at line %d: %s\n", number, command);
        }
    }
    if (len < 0) {
        fprintf(stderr, "zkcli: cannot read the next command from standard input: %s\n",
                data_line_error((int)len));
        status = CLI_MISUSED;
    }
    free(line);
    return status;
}
