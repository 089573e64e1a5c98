/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_DIRECTORY_H
#define FUSEFS_CORE_TREE_DIRECTORY_H

/* Defines the part of struct inode that holds the cached state of a directory. */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"
#include "fusefs/core/tree/deletion_record.h"
#include "fusefs/core/tree/dir_summary.h"
#include "fusefs/core/tree/watch_state.h"

struct inheritance;
struct inode;
struct listing;
struct listing_delta;

/* The state of a directory's recursive watch. Only a directory that is, or once was, large enough
 * for such a watch has this structure; see read/tree_watch.h. */
struct inode_tree_watch {
    struct list link; /* links into tree_watches.dirs or tree_watches.due, or into no list */
    struct inode *dir;
    bool is_requested;
    /* The value of core.tree_watch_round, which identifies the connection, when the mount last
     * tried to set the recursive watch. It is 0 if the mount has not tried. */
    unsigned round;
};

struct inode_directory {
    struct inode *control;   /* the live inode of this directory's .zk control directory, or NULL */
    struct inode *data_file; /* the file that -o dir_data shows in this directory, or NULL */
    bool has_null_data;      /* the znode is known to have null data at stat.mzxid */
    /* Makes this mount show the znode as a directory even if it has data and no children. stays_dir
     * in cache.c lists the other reasons for doing so. The flag is cleared when the znode gets its
     * first child. */
    bool is_pinned;
    bool is_quiet; /* the directory is marked with user.zk.quiet; see read/quiet.h */
    /* True if the mount must start watching each entry of this directory at the first lookup inside
     * the directory. */
    bool arms_on_lookup;
    /* The number of lookups of this directory that did not make the mount watch its entries.
     * Lookups are not counted while the directory has a recent `summary`. See ops_lookup.c. */
    unsigned unarmed_lookups;
    unsigned subdirs;        /* the number of live children that are directories */
    unsigned memfiles;       /* the number of live children that are in-memory files */
    struct listing *listing; /* a counted reference to the listing, or NULL if unknown */
    /* True if the kernel has opened the directory, or has looked up a missing name in it. */
    bool is_listing_used;
    /* True if a daemon that this one has taken over from let the kernel cache a missing name. */
    bool has_negative_entries;
    /* True if the disk cache could not list the directory. Its first listing then announces the
     * entries, so that a watcher learns when they have become readable. */
    bool was_unlistable;
    bool is_listing_saved; /* the listing has been saved for a daemon that takes over the mount */
    /* True if some children of the directory have not been read yet, and were therefore left out of
     * the state that is saved for a daemon that takes over the mount. */
    bool has_placeholders;
    unsigned pending_deletes; /* the number of entries with a queued inotify DELETE; see attr.c */
    int64_t listed_ms;        /* monotonic time of the last listing, or 0 if never listed */
    int64_t listed_pzxid;     /* the zxid of the last change that the listing includes */
    /* The monotonic time at which the mount last learned that another client had changed the
     * directory's mode or owner, or 0 if that has not happened; see file/access.h. */
    int64_t mode_changed_us;
    struct listing_delta *delta; /* owned; changes since the last listing, or NULL if unknown */
    const struct inheritance *inheritance; /* owned; NULL if unknown; see step/new_acl.h */
    struct dir_summary summary;
    struct deletion_record deletions;
    struct child_watch child_watch;
    struct list gaps;                    /* a list of struct watch_gap */
    struct inode_tree_watch *tree_watch; /* owned; may be NULL */
};

#endif
