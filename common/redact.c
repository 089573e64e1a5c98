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
