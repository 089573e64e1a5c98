/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/words.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"

static const char blanks[] = " \t\n\v\f\r";

static void add(struct words *words, const char *start, size_t len)
{
    words->word = xrealloc(words->word, (words->count + 2) * sizeof(*words->word));
    words->word[words->count++] = xstrndup(start, len);
    words->word[words->count] = NULL;
}

bool words_split(const char *line, struct words *words)
{
    *words = (struct words){ .word = xcalloc(1, sizeof(char *)) };
    const char *at = line + strspn(line, blanks);
    while (*at) {
        size_t len = strcspn(at, blanks);
        if (*at == '"' || *at == '\'') {
            const char *closing = strchr(at + 1, *at);
            if (!closing) {
                words_free(words);
                return false;
            }
            add(words, at + 1, (size_t)(closing - at - 1));
            at = closing + 1;
        } else {
            add(words, at, len);
            at += len;
        }
        at += strspn(at, blanks);
    }
    return true;
}

struct last_word words_last(const char *line)
{
    size_t index = 0;
    const char *at = line + strspn(line, blanks);
    while (*at) {
        bool is_quoted = *at == '"' || *at == '\'';
        const char *closing = is_quoted ? strchr(at + 1, *at) : NULL;
        if (is_quoted && !closing) {
            return (struct last_word){ (size_t)(at - line), index, *at, at + 1 };
        }
        const char *end = closing ? closing + 1 : at + strcspn(at, blanks);
        if (!*end) {
            return (struct last_word){ (size_t)(at - line), index, 0, at };
        }
        index++;
        at = end + strspn(end, blanks);
    }
    return (struct last_word){ (size_t)(at - line), index, 0, at };
}

void words_free(struct words *words)
{
    for (size_t i = 0; i < words->count; i++) {
        free(words->word[i]);
    }
    free(words->word);
    *words = (struct words){ NULL, 0 };
}

bool words_need_quotes(const char *word)
{
    return !*word || *word == '"' || *word == '\'' || strpbrk(word, blanks);
}
