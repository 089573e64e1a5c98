/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/dirty.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"

void dirty_set_init(struct dirty_set *set)
{
    set->is_saved = false;
    for (int i = 0; i < DIRTY_KIND_COUNT; i++) {
        list_init(&set->marked[i]);
    }
    list_init(&set->gone);
}

void dirty_set_clear_gone(struct dirty_set *set)
{
    for (struct list *l = list_pop_front(&set->gone); l; l = list_pop_front(&set->gone)) {
        free(list_entry(l, struct dirty_gone, link));
    }
}

void dirty_begin(struct dirty_set *set, enum dirty_kind kind, struct dirty_mark *mark)
{
    mark->marked = &set->marked[kind];
    list_push_back(mark->marked, &mark->link);
}

static void add_gone(struct dirty_set *set, enum dirty_kind kind, uint64_t id, uint64_t dir,
                     const char *name)
{
    if (!set->is_saved) {
        return;
    }
    size_t name_bytes = strlen(name) + 1;
    struct dirty_gone *g = xmalloc(sizeof(*g) + name_bytes);
    *g = (struct dirty_gone){ .kind = kind, .id = id, .dir = dir };
    memcpy(g->name, name, name_bytes);
    list_push_back(&set->gone, &g->link);
}

void dirty_end(struct dirty_set *set, enum dirty_kind kind, struct dirty_mark *mark, uint64_t id)
{
    list_remove(&mark->link);
    mark->marked = NULL;
    add_gone(set, kind, id, 0, "");
}

void dirty_note_name(struct dirty_set *set, uint64_t dir, const char *name)
{
    add_gone(set, DIRTY_INODE, 0, dir, name);
}
