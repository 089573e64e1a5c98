/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_DIRTY_H
#define FUSEFS_CORE_BASE_DIRTY_H

/*
 * Tracks which objects a call of mount_step may have changed. Only these dirty objects are saved
 * for a daemon that later takes over the mount.
 *
 * Taking or dropping a reference marks an object as dirty. So an operation that waits for a reply
 * marks its objects automatically when it starts and when it ends. Code that changes an object at
 * any other time must call dirty_note. inode_pin does not mark the inode.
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
    /* True if the mount's state is saved after each call of mount_step. Otherwise the list `gone`
     * stays empty. */
    bool is_saved;
    struct list marked[DIRTY_KIND_COUNT]; /* the dirty objects of each kind (struct dirty_mark) */
    struct list gone; /* removed objects and names (struct dirty_gone), oldest first */
};

/* The dirty flag of a tracked object, which is embedded in that object. */
struct dirty_mark {
    struct list link;    /* links the object into the list *marked while the object is dirty */
    struct list *marked; /* NULL if the object is not tracked */
};

/* Records that an object was freed, or that an inode no longer has a certain name. */
struct dirty_gone {
    struct list link;
    enum dirty_kind kind;
    uint64_t id;  /* the freed object's id, or 0 if this record is about a name */
    uint64_t dir; /* node id of the directory that contained the name */
    char name[];
};

/* The range of bytes that have changed in a buffer. */
struct dirty_range {
    size_t from;
    size_t to; /* 0 if nothing has changed */
};

void dirty_set_init(struct dirty_set *set);
/* Frees all entries of the list set->gone. */
void dirty_set_clear_gone(struct dirty_set *set);

/* Starts tracking a new object, and marks the object as dirty. */
void dirty_begin(struct dirty_set *set, enum dirty_kind kind, struct dirty_mark *mark);
/* Stops tracking the object with this id, and records that the object is gone. */
void dirty_end(struct dirty_set *set, enum dirty_kind kind, struct dirty_mark *mark, uint64_t id);
/* Records that an inode no longer has this name in the directory. */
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
