/* SPDX-License-Identifier: Apache-2.0 */
#include "common/shell_quote.h"

#include <string.h>

#include "common/buf.h"
#include "common/xalloc.h"

char *shell_quote(const char *word)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                "0123456789_@%+=:,./-";
    /* zsh expands a word that begins with "=" to the path of a program. */
    if (word[0] != '\0' && word[0] != '=' && word[strspn(word, plain)] == '\0') {
        return xstrdup(word);
    }
    /* The shell of zkcli knows no backslash, but reads double quotes as a POSIX shell does. */
    if (strchr(word, '\'') && !strpbrk(word, "\"$`\\!")) {
        return xasprintf("\"%s\"", word);
    }
    struct buf out = BUF_EMPTY;
    buf_append_str(&out, "'");
    for (const char *at = word; *at; at++) {
        if (*at == '\'') {
            buf_append_str(&out, "'\\''");
        } else {
            buf_append(&out, at, 1);
        }
    }
    buf_append_str(&out, "'");
    return buf_take_str(&out);
}
