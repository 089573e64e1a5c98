/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_DUE_H
#define FUSEFS_CORE_TREE_DUE_H

/*
 * Which reads of a znode are due: what has happened to it, and what is known of it, say what has to be read, again or for
 * the first time.
 *
 *      a watch, an answer, a session, a change of our own --> due_...(inode) --> struct due --> fetch_due
 */
#include <stdbool.h>
#include <stdint.h>

#include "fusefs/core/tree/inode.h"

/* A value up to this size is fetched before somebody asks for it: when its file is looked at for the first time, and when
 * it has changed, for the readers that the event will bring. */
enum { DUE_EAGER_BYTES = 65536 };

/* Changes of our own that follow each other faster than this are one run, see refetch.h. */
enum { DUE_RUN_MS = 20 };

/* The longest delay before a changed directory is listed again. */
enum { DUE_RELIST_PAUSE_MS_MAX = 1000 };

/* What a watch tells. */
enum due_news { DUE_DATA_SET, DUE_KIDS_CHANGED, DUE_DELETED, DUE_CREATED };

/* Each read leaves a watch, but for that of the ACL. */
struct due {
    bool value;        /* the data, and the Stat with it */
    bool stat;         /* the Stat alone */
    bool kids;         /* the names of the children */
    bool kids_by_news; /* ... as inode->news tells them, if the Stat agrees */
    bool perms;        /* the ACL */
    bool leads_on;    /* what the data or the Stat tell may make more reads due: due_after_answer */
    bool is_of_names; /* the reads may show names that have come or gone, see moves.h */
    int kids_delay_ms; /* the names are not to be read before that */
};

/* Returns the reads for somebody who wants to know all of the znode. */
struct due due_at_first(const struct inode *inode);
/* Returns what is still missing when a read that leads on has said that the znode is there. */
struct due due_after_answer(const struct inode *inode);
/* Takes in that a watch has fired, and returns what is to be read. */
struct due due_after_watch(struct inode *inode, enum due_news news, int64_t now_ms);
/* Returns the read that refreshes an outdated listing. */
struct due due_relist(const struct inode *dir, int64_t now_ms);
/* Compares the copy with a Stat that was read though no watch had fired, and returns what is to be read. now is NULL if the
 * znode is not there, or may not be read. */
struct due due_after_look(struct inode *inode, const struct Stat *now, int64_t now_ms);
/* Takes in that the session is new and has no watches, and returns what is to be read. */
struct due due_after_session(struct inode *inode);
/* Returns the reads that watch a znode again which this mount has changed or made. */
struct due due_after_own_change(const struct inode *inode);

/* Takes in that this mount has changed the znode, or made or deleted a file in it. Returns whether that is one of a run of
 * such changes. */
bool due_note_own_change(struct inode *inode, int64_t now_ms);

#endif
