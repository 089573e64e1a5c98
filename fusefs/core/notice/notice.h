/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTICE_NOTICE_H
#define FUSEFS_CORE_NOTICE_NOTICE_H

/* One thing that the kernel is to be told; private to notify.c, which queues it, and tell.c, which tells it. */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"
#include "fusefs/core/notice/renames.h"
#include "fusefs/core/ops/rename.h"
#include "fusefs/core/tree/inode.h"

struct core;

enum notice_type {
    NOTICE_CREATED,
    NOTICE_DELETED,
    NOTICE_DATA,
    NOTICE_ACL,
    NOTICE_ATTR,
    NOTICE_FORGET,
    NOTICE_PAGES,
    NOTICE_AFTER, /* nothing for the kernel */
};

/* What a notice comes to, as its inode was when the telling began. */
struct task {
    uint64_t parent_ino; /* 0: the root has none */
    char *path;          /* owned; below the mount point, for the helper */
    bool is_known;       /* the kernel has the inode */
    bool is_dir;
    bool keeps_pages; /* cached readers have them dropped when they ask */
    bool is_void;     /* nothing to do after all */
    bool has_view;    /* the helper can be shown the way there */
    bool is_move;     /* watchers of its directory are told that it was renamed to its name */
};

struct notice {
    struct list link; /* in notices.queue, until it has been told */
    enum notice_type type;
    struct inode *inode;   /* referenced; NULL: NOTICE_AFTER */
    struct inode *dir;     /* referenced; NOTICE_DELETED: that it was deleted from; else NULL */
    struct rename_end end; /* NOTICE_CREATED, NOTICE_DELETED and NOTICE_DATA */
    struct task task;
    /* While it is told as the target of a rename: that of the name which has gone; else NULL. */
    struct notice *source;
    void (*after)(struct core *core, uint64_t id);
    uint64_t id;
};

/* Whether the kernel has the inode. */
static inline bool notice_is_known(const struct inode *inode)
{
    return inode->nlookup > 0 || !inode->parent;
}

/* Returns the notice that is being told, or is next; NULL if there is none. */
struct notice *notice_oldest(const struct core *core);

/* Takes the notice out of the queue, and frees it. */
void notice_finish(struct core *core, struct notice *n);

/* Tells the oldest notice, in this step and in those of its moves' reports, and finishes it. */
void tell_notice(struct core *core, struct notice *n);

/* Tells the oldest notice and finishes it, if that takes no move that waits for the kernel. False: it is left to the teller. */
bool tell_at_once(struct core *core, struct notice *n);

#endif
