/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_TIMES_H
#define FUSEFS_CORE_TREE_TIMES_H

/*
 * Tracks the timestamps of a file or directory that its znode cannot hold: an atime or mtime that a
 * program has set, the time at which its ACL or name changed, and the time at which an entry of a
 * directory was last created or deleted.
 *
 * Only this mount knows these times, and it keeps them in memory. They outlive the inode, for up to
 * TIMES_KEPT_MAX znodes, so that a directory's mtime does not go backwards, and a time that a
 * program has set is shown until the file changes.
 *
 *      inode.times         holds them while the kernel or an operation references the inode
 *      inode_table.times   holds them afterwards, keyed by the znode's inode number, until the
 *                          znode is looked up again
 *
 * The times are wall-clock times in milliseconds.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "common/htable.h"

struct inode;
struct inode_table;

/* The most files and directories whose times are kept after the kernel has forgotten their inodes.
 * Each takes about 100 bytes. */
enum { TIMES_KEPT_MAX = 500000 };

/* Converts a znode's time, in milliseconds, to the timespec that stat(2) uses. */
struct timespec times_from_ms(int64_t ms);
/* Converts a timespec from stat(2) to milliseconds, the unit of a znode's times. */
int64_t times_to_ms(const struct timespec *t);

struct times {
    struct hlink by_znode;
    /* Links this structure into inode_table.held_numbers. by_number.hash is the reserved inode
     * number, or 0 if the structure is not in that table. */
    struct hlink by_number;
    /* The inode number that st_ino_of_znode derives for the znode. It is the key of this structure
     * in inode_table.times, which holds the structure after the inode has been freed. */
    uint64_t znode;
    uint64_t st_ino;      /* the inode number that the file showed, which a rename preserves */
    int64_t entries_ms;   /* when an entry was last created or deleted, or 0 if unknown */
    int64_t entries_zxid; /* the pzxid for which entries_ms is valid, or 0 if unknown */
    /* True if this mount has seen an entry of the directory being created or deleted. entries_ms
     * then cannot be derived again from the directory's current entries. */
    bool has_moved;
    int64_t attr_ms; /* when the ACL, name or times last changed, or 0 if unknown */
    /* True if a program has set mtime and atime. They are shown while the znode's mzxid equals
     * set_mzxid. */
    bool is_set;
    /* The mzxid of the version for which mtime and atime were set, or -1 for whichever version the
     * mount reads next. */
    int64_t set_mzxid;
    /* The mtime and atime that a program has set. They are kept with full precision, because
     * programs check that they read back the time that they set. */
    struct timespec mtime;
    struct timespec atime;
    /* True if mtime and atime also apply to the znode's next version, provided that its length is
     * next_len and its version number is next_version. */
    bool spans_write;
    int32_t next_len;
    int32_t next_version;
};

/* Assigns st_ino to an inode whose Stat is known, and gives the inode any times that were kept for
 * its znode. */
void times_attach(struct inode_table *t, struct inode *inode);
/* Keeps the times of an inode that is about to be freed, if they cannot be derived from its znode.
 * The times are dropped if the inode is dead, if its Stat is unknown, or if TIMES_KEPT_MAX has been
 * reached. */
void times_detach(struct inode_table *t, struct inode *inode);
void times_fini(struct inode_table *t);

/* Reserves the inode's st_ino, so that no other inode gets the same number. Call this when the
 * inode stops representing a znode that continues to exist. A new inode for that znode gets a
 * different st_ino for as long as the old inode, or its struct times, is kept. */
void times_hold_number(struct inode_table *t, struct inode *inode);
/* Calls times_hold_number, if necessary, for an inode that was restored from the previous daemon's
 * state. It is necessary if the inode has a struct times, and either is dead or has an st_ino that
 * differs from the number that is derived from its znode. */
void times_resume(struct inode_table *t, struct inode *inode);
/* Gives the inode an st_ino that differs from the number derived from its znode. Use this when the
 * inode replaces an earlier inode of the same znode. The kernel removes the inotify watches of the
 * earlier inode, and a watching program adds them again only if it sees a new inode number. */
void times_renumber(const struct inode_table *t, struct inode *inode);

/* Advances the directory's mtime, because an entry was created or deleted at about now_ms. */
void times_entries_changed(struct inode *dir, int64_t now_ms);
/* Records that the directory has been listed at this pzxid. are_compared is false if there was no
 * earlier listing to compare with. Without such a comparison, this function advances the
 * directory's mtime if the pzxid has grown. */
void times_names_read(struct inode *dir, int64_t pzxid, bool are_compared, int64_t now_ms);
/* Raises the directory's mtime to ctime_ms, the creation time of one of its entries, unless the
 * directory's mtime may already have been shown to a program. */
void times_entry_read(struct inode *dir, int64_t ctime_ms);
/* Advances the inode's ctime. */
void times_attr_changed(struct inode *inode, int64_t now_ms);
/* Stops showing the atime and mtime that a program has set, because the file's data has changed. */
void times_data_changed(struct inode *inode);
/* Preserves the inode's atime and mtime when the inode moves to another znode with the same data,
 * as in a rename. A file that existed only in memory until just now takes the times of its new
 * znode instead, unless a program has set its times. */
void times_keep_shown(struct inode *inode, int64_t now_ms);

/* Sets the atime and mtime that the inode shows until it next changes. A NULL argument leaves that
 * time as it is. Returns false if the mount already keeps the times of too many files. */
bool times_set(const struct inode_table *t, struct inode *inode, const struct timespec *atime,
               const struct timespec *mtime, int64_t now_ms);
/* Preserves the inode's atime and mtime across the znode's next setData, which will store len
 * bytes. Use this only if that setData contains nothing that a program writes after this call. */
void times_span_write(struct inode *inode, int32_t len);
/* Undoes times_span_write after the setData has failed, because the znode's next version will then
 * come from another client. */
void times_cancel_span(struct inode *inode);
bool times_is_set(const struct inode *inode);
/* Fills in st_atim, st_mtim and st_ctim for the inode of a znode. */
void times_show(const struct inode *inode, struct stat *out);

#endif
