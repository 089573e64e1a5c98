/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_WORDS_H
#define CLI_WORDS_H

/*
 * A typed line as words, by zkCli's rules: words are separated by blanks; one that begins with " or '
 * ends at the next of the same kind, and there are no escapes. A quote within a word is a character
 * like others: it's. Pure.
 */
#include <stdbool.h>
#include <stddef.h>

struct words {
    char **word; /* owned, as are the strings; NULL behind the last */
    size_t count;
};

/* False: a quote is not closed, and there is nothing to free. */
bool words_split(const char *line, struct words *words);
void words_free(struct words *words);
/* The word that a line ends in, for completion. */
struct last_word {
    size_t start;     /* offset in the line, of the opening quote if there is one */
    size_t index;     /* how many words are before it */
    char quote;       /* the one that is open, or 0 */
    const char *text; /* behind that; points into the line */
};
struct last_word words_last(const char *line);

/* Must the word be typed in quotes? */
bool words_need_quotes(const char *word);

#endif
