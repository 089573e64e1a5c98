/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/completion.h"

#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "cli/command_table.h"
#include "cli/tree_walk.h"

enum { PATIENCE_MS = 500 };

/* A word with blanks and both kinds of quotes cannot be typed, and is not offered. */
static void offer(struct completion *c, char *take_word, const char *typed)
{
    bool can_be_typed =
        !words_need_quotes(take_word) || !strchr(take_word, '"') || !strchr(take_word, '\'');
    if (!can_be_typed || strncmp(take_word, typed, strlen(typed)) != 0) {
        free(take_word);
        return;
    }
    /* By doubling: a directory may have 100,000 names. */
    if ((c->count & (c->count - 1)) == 0) {
        c->candidate = xrealloc(c->candidate, (c->count ? 2 * c->count : 1) * sizeof(char *));
    }
    c->candidate[c->count++] = take_word;
}

static void offer_commands(struct completion *c, const char *typed)
{
    for (size_t i = 0; i < command_count; i++) {
        offer(c, xstrdup(command_table[i].name), typed);
    }
}

static void offer_options(struct completion *c, const char *line, const char *typed)
{
    struct words words;
    if (!words_split(line, &words)) {
        return;
    }
    const struct command *command = words.count > 0 ? command_find(words.word[0]) : NULL;
    for (const char *at = command ? command->options : ""; *at; at += strspn(at, ": ")) {
        size_t len = strcspn(at, ": ");
        offer(c, xasprintf("-%.*s", (int)len, at), typed);
        at += len;
    }
    words_free(&words);
}

static void offer_znodes(struct cli *cli, struct completion *c, const char *typed)
{
    const char *slash = strrchr(typed, '/');
    char *dir = slash == typed ? xstrdup("/") : xstrndup(typed, (size_t)(slash - typed));
    struct answer *a = client_children(&cli->client, dir, false);
    if (client_wait(&cli->client, a, clock_now_ms() + PATIENCE_MS) == ZOK) {
        for (int32_t i = 0; i < a->names.count; i++) {
            offer(c, tree_path_join(dir, a->names.data[i]), typed);
        }
    }
    answer_free(a);
    free(dir);
    c->shown_from = (size_t)(slash + 1 - typed);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* They are sorted: what the first and the last have in common, all have. */
static size_t common_len(const struct completion *c)
{
    const char *first = c->candidate[0];
    const char *last = c->candidate[c->count - 1];
    size_t len = 0;
    while (first[len] && first[len] == last[len]) {
        len++;
    }
    while (len > 0 && ((unsigned char)first[len] & 0xc0) == 0x80) {
        len--; /* not within a character */
    }
    return len;
}

/* With the quotes that it needs; the last one, and a blank behind a command, only once it is the word. */
static char *as_typed(const struct completion *c, char quote)
{
    char *text = xstrndup(c->candidate[0], common_len(c));
    char *typed;
    if (!quote && *text && words_need_quotes(text)) {
        quote = strchr(text, '"') ? '\'' : '"';
    }
    if (quote) {
        typed = xasprintf("%c%s%s", quote, text, c->count > 1 ? "" : (char[]){ quote, '\0' });
    } else {
        typed = xasprintf("%s%s", text, c->count == 1 && text[0] != '/' ? " " : "");
    }
    free(text);
    return typed;
}

void completion_find(struct cli *cli, const char *line, struct completion *c)
{
    *c = (struct completion){ 0 };
    struct last_word word = words_last(line);
    if (word.index == 0) {
        offer_commands(c, word.text);
    } else if (word.text[0] == '-') {
        offer_options(c, line, word.text);
    } else if (word.text[0] == '/' && client_is_open(&cli->client)) {
        offer_znodes(cli, c, word.text);
    }
    if (c->count > 0) {
        qsort(c->candidate, c->count, sizeof(char *), by_name);
        c->typed = strlen(line) - word.start;
        c->text = as_typed(c, word.quote);
    }
}

void completion_free(struct completion *c)
{
    for (size_t i = 0; i < c->count; i++) {
        free(c->candidate[i]);
    }
    free(c->candidate);
    free(c->text);
    *c = (struct completion){ 0 };
}
