/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/news.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "fusefs/core/base/lock_name.h"

bool news_add(struct news **n, const char *name, bool has_come)
{
    if (!*n) {
        *n = xcalloc(1, sizeof(**n));
    }
    struct news *news = *n;
    news->changes++;
    if (lock_name_is_hidden(name)) {
        return false;
    }
    news->is_cut = news->is_cut || news->count == NEWS_KEPT_MAX;
    if (!news->is_cut) {
        news->kept[news->count++] = (struct news_item){ xstrdup(name), has_come };
    }
    return true;
}

void news_clear(struct news **n)
{
    for (size_t i = 0; *n && i < (*n)->count; i++) {
        free((*n)->kept[i].name);
    }
    free(*n);
    *n = NULL;
}

bool news_are_kept(const struct news *n)
{
    return n && !n->is_cut;
}

bool news_is_outdated(const struct news *n, size_t index)
{
    for (size_t i = index + 1; i < n->count; i++) {
        if (strcmp(n->kept[i].name, n->kept[index].name) == 0) {
            return true;
        }
    }
    return false;
}
