/* SPDX-License-Identifier: Apache-2.0 */
#include "common/redact.h"

#include <string.h>

#include "common/xalloc.h"

char *redact_value(const char *word)
{
    size_t name_len = strcspn(word, "=:");
    if (word[name_len] == '\0' || word[name_len + 1] == '\0') {
        return xstrdup(word);
    }
    return xasprintf("%.*s...", (int)name_len + 1, word);
}

char *redact_unknown(const char *word, bool is_typo)
{
    enum { SHORT_BYTES_MAX = 4 };
    size_t dashes = strspn(word, "-");
    size_t name_len = strspn(word, "abcdefghijklmnopqrstuvwxyz_");
    bool has_value = name_len > 0 && word[name_len] && strchr("=:", word[name_len]) &&
                     word[name_len + strspn(word + name_len, "=:")];
    if (is_typo || dashes > 1 || has_value) {
        return redact_value(word);
    }
    return strlen(word) <= SHORT_BYTES_MAX ? xstrdup(word)
                                           : xasprintf("%.*s...", (int)dashes + 1, word);
}

char *redact_path(const char *path)
{
    return path[strcspn(path, ":/")] == ':' ? redact_value(path) : xstrdup(path);
}

char *redact_secret_path(const char *path)
{
    if (path[strspn(path, ".")] == '/') {
        return xstrdup(path);
    }
    return xasprintf("%.1s...", path);
}
