/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_DIRECTORY_H
#define FUSEFS_CORE_TREE_DIRECTORY_H

/* The part of struct inode that caches a directory. */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"
#include "fusefs/core/tree/deletion_record.h"
#include "fusefs/core/tree/dir_summary.h"
#include "fusefs/core/tree/watch_state.h"

struct inode;
struct listing;
struct listing_delta;

/* Of a directory that is, or was, large enough for a recursive watch; see read/tree_watch.h. */
struct inode_tree_watch {
    struct list link; /* in a list of struct tree_watches, or in none */
    struct inode *dir;
    bool is_requested;
    unsigned round; /* core.tree_watch_round when it was confirmed; 0: never */
};

struct inode_directory {
    struct inode *control;   /* its live control directory, or NULL */
    struct inode *data_file; /* that of -o dir_data, or NULL */
    bool has_null_data;      /* known, as of stat.mzxid */
    bool is_pinned;    /* a directory on this mount until its first child, although it has data */
    bool is_quiet;     /* it has user.zk.quiet, see read/quiet.h */
    bool arms_on_lookup; /* its arming is left to the first lookup in it */
    unsigned unarmed_lookups; /* lookups that did not arm it, see ops_lookup.c */
    unsigned subdirs;  /* live children that are directories */
    unsigned memfiles; /* live children that are in-memory files */
    struct listing *listing;     /* counted; NULL: unknown */
    bool is_listing_used;        /* the kernel has opened it, or cached a name as absent */
    bool has_negative_entries;   /* the latter */
    bool is_listing_saved;       /* the takeover state has it */
    bool has_placeholders;       /* unread children that the takeover state lacks */
    unsigned pending_deletes;    /* entries whose inotify DELETE is queued, see attr.c */
    int64_t listed_ms;           /* monotonic time of the last listing; 0: never */
    int64_t listed_pzxid;        /* the last change that it includes */
    int64_t mode_changed_us;     /* monotonic; by another client, see file/access.h; 0: never */
    struct listing_delta *delta; /* owned; changes since then; NULL: unknown */
    struct dir_summary summary;
    struct deletion_record deletions;
    struct child_watch child_watch;
    struct list gaps;                    /* struct watch_gap */
    struct inode_tree_watch *tree_watch; /* owned; may be NULL */
};

#endif
