/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/watch_list.h"

#include <stdlib.h>
#include <string.h>

#include "common/path_below.h"
#include "common/xalloc.h"

static struct watch_entry *find(const struct watch_list *list, const char *path)
{
    for (size_t i = 0; i < list->count; i++) {
        if (strcmp(list->entry[i].path, path) == 0) {
            return &list->entry[i];
        }
    }
    return NULL;
}

void watch_list_clear(struct watch_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        free(list->entry[i].path);
    }
    free(list->entry);
    *list = (struct watch_list){ NULL, 0 };
}

void watch_list_add(struct watch_list *list, const char *path, unsigned kinds)
{
    struct watch_entry *entry = find(list, path);
    if (!entry) {
        list->entry = xrealloc(list->entry, (list->count + 1) * sizeof(*list->entry));
        entry = &list->entry[list->count++];
        *entry = (struct watch_entry){ xstrdup(path), 0 };
    }
    entry->kinds |= kinds;
}

unsigned watch_list_remove(struct watch_list *list, const char *path, unsigned kinds)
{
    struct watch_entry *entry = find(list, path);
    if (!entry) {
        return 0;
    }
    unsigned removed = entry->kinds & kinds;
    entry->kinds &= ~kinds;
    if (entry->kinds == 0) {
        free(entry->path);
        *entry = list->entry[--list->count];
    }
    return removed;
}

unsigned watch_list_kinds(const struct watch_list *list, const char *path)
{
    const struct watch_entry *entry = find(list, path);
    return entry ? entry->kinds : 0;
}

bool watch_list_covers(const struct watch_list *list, const char *path, bool is_child_event)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct watch_entry *entry = &list->entry[i];
        if ((entry->kinds & WATCH_PERSISTENT && strcmp(entry->path, path) == 0) ||
            (entry->kinds & WATCH_RECURSIVE && !is_child_event &&
             path_is_within(path, entry->path))) {
            return true;
        }
    }
    return false;
}
