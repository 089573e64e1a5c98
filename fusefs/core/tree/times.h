/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_TIMES_H
#define FUSEFS_CORE_TREE_TIMES_H

/*
 * The times of a file or directory that its znode does not have: a time that somebody has set, when its ACL or
 * name was changed, and when an entry of a directory last came or went. This mount alone keeps them, in
 * memory. They outlive the inode, so that no directory's time goes back, and a time that was set is shown for as
 * long as nothing changes.
 *
 *      inode --times--> times                     while the kernel or an operation remembers the inode
 *      inode_table.times: znode's number --> times   afterwards, until it is looked up again
 *
 * Times are wall time in ms.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "common/htable.h"

struct inode;
struct inode_table;

/* Of so many files and directories that the kernel does not remember; some 100 bytes each. */
enum { TIMES_KEPT_MAX = 500000 };

/* Returns a znode's time as stat(2) has it. */
struct timespec times_from_ms(int64_t ms);
/* Returns a time of stat(2) as a znode has it. */
int64_t times_to_ms(const struct timespec *t);

struct times {
    struct hlink by_znode;
    struct hlink by_number; /* in inode_table.held_numbers if its hash, the number, is not 0 */
    uint64_t znode;         /* st_ino_of_znode, while no inode has them */
    uint64_t st_ino;       /* the inode's, which a rename has kept */
    int64_t entries_ms;    /* an entry came or went; 0: not known */
    int64_t entries_zxid;  /* pzxid for which that is true; 0: not known */
    bool has_moved;        /* that was seen here, and cannot be learned again from the entries */
    int64_t attr_ms;       /* its ACL, name or times were changed; 0: not known */
    bool is_set;           /* the next two are shown, in this version: */
    int64_t set_mzxid;     /* -1: the one that is learned next */
    struct timespec mtime; /* whole: programs look whether they find what they have set */
    struct timespec atime;
    bool spans_write;      /* they are shown in the next version too, if that has this length: */
    int32_t next_len;
    int32_t next_version;
};

/* Gives an inode that has a Stat its number, and the times that were kept for its znode. */
void times_attach(struct inode_table *t, struct inode *inode);
/* Keeps the times of an inode that is about to be freed, if they say more than its znode. */
void times_detach(struct inode_table *t, struct inode *inode);
void times_fini(struct inode_table *t);

/* Keeps the inode's number for it although it leaves its znode, which lives on. Another inode of that znode gets another number
 * for as long as this one, or its times, are kept. */
void times_hold_number(struct inode_table *t, struct inode *inode);
/* Does that again for a predecessor's inode. */
void times_resume(struct inode_table *t, struct inode *inode);
/* Gives the inode another number than its znode's, because it replaces an inode of that znode. The kernel ends the old one's
 * inotify watches, and a watcher that finds the same number does not renew them. */
void times_renumber(const struct inode_table *t, struct inode *inode);

/* Moves the directory's time, because an entry has come or gone at about now_ms. */
void times_entries_changed(struct inode *dir, int64_t now_ms);
/* Takes in that the directory's names have been read. are_compared is false if there were none to compare them with. */
void times_names_read(struct inode *dir, int64_t pzxid, bool are_compared, int64_t now_ms);
/* Makes the directory's time no earlier than that of an entry which was made at ctime_ms, unless it has been shown already. */
void times_entry_read(struct inode *dir, int64_t ctime_ms);
/* Moves the inode's ctime. */
void times_attr_changed(struct inode *inode, int64_t now_ms);
/* Ends the times that were set, since the data have changed. */
void times_data_changed(struct inode *inode);
/* Keeps the times that an inode shows while it comes to stand for another znode with the same data. */
void times_keep_shown(struct inode *inode, int64_t now_ms);

/* Shows these times until the next change; NULL leaves a time as it is. False: too many are kept already. */
bool times_set(const struct inode_table *t, struct inode *inode, const struct timespec *atime,
               const struct timespec *mtime, int64_t now_ms);
/* Keeps the shown times through the znode's next setData, which is to store len bytes and changes nothing that a program has
 * not changed before now. */
void times_span_write(struct inode *inode, int32_t len);
/* That setData has failed, so the next version is another client's. */
void times_cancel_span(struct inode *inode);
bool times_is_set(const struct inode *inode);
/* Fills the three times of a znode. */
void times_show(const struct inode *inode, struct stat *out);

#endif
