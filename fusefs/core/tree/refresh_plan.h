/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_REFRESH_PLAN_H
#define FUSEFS_CORE_TREE_REFRESH_PLAN_H

/*
 * Decides which reads a znode needs, from an event and its cached state.
 *
 *      watch event, reply, new session, local write --> refresh_plan_...(inode) --> struct refresh_plan --> fetch_planned
 */
#include <stdbool.h>
#include <stdint.h>

#include "fusefs/core/tree/inode.h"

/* A value up to this size is fetched before somebody asks for it: when its file is looked at for the first time, and when
 * it has changed, for the readers that the event will bring. */
enum { REFRESH_EAGER_BYTES = 65536 };

/* Changes of our own that follow each other faster than this are one run, see refetch.h. */
enum { REFRESH_RUN_MS = 20 };

/* The longest delay before a changed directory is listed again. */
enum { REFRESH_RELIST_PAUSE_MS_MAX = 1000 };

/* The type of a watch event. */
enum refresh_trigger {
    REFRESH_DATA_SET,
    REFRESH_CHILDREN_CHANGED,
    REFRESH_DELETED,
    REFRESH_CREATED
};

/* Each read leaves a watch, but for that of the ACL. */
struct refresh_plan {
    bool value;             /* the data, and the Stat with it */
    bool stat;              /* the Stat alone */
    bool value_if_changed;  /* ... and then the data, if they are new and worth it */
    bool children;          /* the names of the children */
    bool children_by_delta; /* ... as inode->dir.delta has them, if the Stat agrees */
    bool perms;             /* the ACL */
    /* what the data or the Stat tell may make more reads due: refresh_plan_after_answer */
    bool leads_on;
    bool is_of_names;      /* the reads may show created or deleted names, see renames.h */
    int children_delay_ms; /* the names are not to be read before that */
};

/* Returns the reads for somebody who wants to know all of the znode. */
struct refresh_plan refresh_plan_at_first(const struct inode *inode);
/* Whether the value is worth its transfer after a change. */
bool refresh_plan_wants_value(const struct inode *inode);
/* Returns what is still missing when a read that leads on has said that the znode is there. */
struct refresh_plan refresh_plan_after_answer(const struct inode *inode);
/* Takes in that a watch has fired, and returns what is to be read. */
struct refresh_plan refresh_plan_after_watch(struct inode *inode, enum refresh_trigger trigger,
                                             int64_t now_ms);
/* Returns the read that refreshes an outdated listing. */
struct refresh_plan refresh_plan_relist(const struct inode *dir, int64_t now_ms);
/* Compares the copy with a Stat that was read though no watch had fired, and returns what is to be read. now is NULL if the
 * znode is not there, or may not be read. */
struct refresh_plan refresh_plan_after_stat(struct inode *inode, const struct Stat *now,
                                            int64_t now_ms);
/* Returns the reads that revalidate a copy from an earlier session, less those that a program has caused since. */
struct refresh_plan refresh_plan_after_session(const struct inode *inode);
/* Returns what is still to be read of a new name, or after watch events whose reads were put off. */
struct refresh_plan refresh_plan_after_wait(const struct inode *inode, int64_t now_ms);
/* Returns the reads that watch a znode again which this mount has changed or made. */
struct refresh_plan refresh_plan_after_own_change(const struct inode *inode);

/* Takes in that this mount has changed the znode, or made or deleted a file in it. Returns whether that is one of a run of
 * such changes. */
bool refresh_plan_note_own_change(struct inode *inode, int64_t now_ms);

#endif
