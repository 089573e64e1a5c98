/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_DIRTY_H
#define FUSEFS_CORE_BASE_DIRTY_H

/*
 * Tracks which objects a step may have changed, so that only those are saved for a successor. Taking or dropping a reference
 * marks an object, which covers the first and the last step of an operation that waits. Other changes, also in the steps between
 * those, call dirty_note. inode_pin marks nothing.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/list.h"

enum dirty_kind {
    DIRTY_INODE,
    DIRTY_FILE,
    DIRTY_DIR,
    DIRTY_LOCK,
    DIRTY_ACL,
    DIRTY_LOCKER,
    DIRTY_KIND_COUNT
};

struct dirty_set {
    bool is_saved;                        /* each step is; otherwise gone stays empty */
    struct list marked[DIRTY_KIND_COUNT]; /* struct dirty_mark */
    struct list gone;                     /* struct dirty_gone, oldest first */
};

/* Embedded in the object. */
struct dirty_mark {
    struct list link;    /* in *marked while it is dirty */
    struct list *marked; /* NULL: not tracked */
};

/* An object that was freed, or a name that an inode has left. */
struct dirty_gone {
    struct list link;
    enum dirty_kind kind;
    uint64_t id;  /* of the object; 0: this is a name */
    uint64_t dir; /* node id of the directory that has the name */
    char name[];
};

/* The changed part of a buffer. */
struct dirty_range {
    size_t from;
    size_t to; /* 0: nothing has changed */
};

void dirty_set_init(struct dirty_set *set);
/* Frees the entries of gone. */
void dirty_set_clear_gone(struct dirty_set *set);

/* Starts to track a new object, which is dirty. */
void dirty_begin(struct dirty_set *set, enum dirty_kind kind, struct dirty_mark *mark);
/* Records the end of the object with this id. */
void dirty_end(struct dirty_set *set, enum dirty_kind kind, struct dirty_mark *mark, uint64_t id);
/* Records that an inode has left this name in the directory. */
void dirty_note_name(struct dirty_set *set, uint64_t dir, const char *name);

static inline void dirty_note(struct dirty_mark *mark)
{
    if (mark->marked && list_is_empty(&mark->link)) {
        list_push_back(mark->marked, &mark->link);
    }
}

static inline void dirty_range_add(struct dirty_range *r, size_t from, size_t to)
{
    r->from = r->to == 0 || from < r->from ? from : r->from;
    r->to = to > r->to ? to : r->to;
}

#endif
