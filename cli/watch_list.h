/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_WATCH_LIST_H
#define CLI_WATCH_LIST_H

/*
 * Which watches this session has left, so that removewatches can say what it has removed and an event
 * that two watches see is told once. Pure.
 */
#include <stdbool.h>
#include <stddef.h>

enum watch_kind {
    WATCH_DATA = 1, /* of get and stat, also of a znode that is not there yet */
    WATCH_CHILDREN = 2,
    WATCH_PERSISTENT = 4,
    WATCH_RECURSIVE = 8,
};

struct watch_entry {
    char *path;
    unsigned kinds; /* enum watch_kind, or-ed */
};

struct watch_list {
    struct watch_entry *entry; /* owned, with the paths */
    size_t count;
};

void watch_list_clear(struct watch_list *list);
void watch_list_add(struct watch_list *list, const char *path, unsigned kinds);
/* Returns which of the kinds were there. */
unsigned watch_list_remove(struct watch_list *list, const char *path, unsigned kinds);
unsigned watch_list_kinds(const struct watch_list *list, const char *path);
/* Does a persistent watch tell what happens at path? A recursive one says nothing of lists of children. */
bool watch_list_covers(const struct watch_list *list, const char *path, bool is_child_event);

#endif
