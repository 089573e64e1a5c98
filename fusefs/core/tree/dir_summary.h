/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_DIR_SUMMARY_H
#define FUSEFS_CORE_TREE_DIR_SUMMARY_H

/*
 * A directory summary holds what stat(2) of a directory needs to know about the directory's
 * entries, from which its link count and mtime are derived. A summary is used if the mount does not
 * watch each of the entries.
 *
 * The entries are read once, without watches, so that `ls -l` of the parent does not make the mount
 * track all of them. A summary expires after a while, because no watch reports that an entry has
 * become a directory.
 */
#include <stdbool.h>
#include <stdint.h>

struct inode;
struct listing;

struct dir_summary {
    /* A counted reference to the listing whose entries were read, or NULL if there is no
     * summary. */
    struct listing *names;
    int64_t read_ms; /* the monotonic time at which the summary was made */
    unsigned subdirs;
    unsigned reads; /* how many summaries were made since the last dir_summary_clear */
};

void dir_summary_set(struct dir_summary *s, struct listing *names, unsigned subdirs,
                     int64_t now_ms);
void dir_summary_clear(struct dir_summary *s);

/* Returns true if a summary exists and has not expired. */
bool dir_summary_is_recent(const struct dir_summary *s, int64_t now_ms);
/* Returns true if the directory's summary has not expired, its listing has not changed since the
 * summary was made, and the directory is still watched. */
bool dir_summary_is_current(const struct inode *dir, int64_t now_ms);
/* Returns true if the directory has been summarized so often that watching each of its entries
 * (arming it) is cheaper than making another summary. */
bool dir_summary_is_exhausted(const struct dir_summary *s);

#endif
