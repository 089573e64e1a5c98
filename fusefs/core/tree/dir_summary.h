/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_DIR_SUMMARY_H
#define FUSEFS_CORE_TREE_DIR_SUMMARY_H

/*
 * What stat needs of the entries of a directory that is not armed: its link count and its mtime depend on them. They are read
 * once and without watches, so that `ls -l` of the parent does not make the mount follow them. No watch reports that an entry
 * has become a directory, so a summary expires.
 */
#include <stdbool.h>
#include <stdint.h>

struct inode;
struct listing;

struct dir_summary {
    struct listing *names; /* counted; those that were read; NULL: there is no summary */
    int64_t read_ms;       /* monotonic */
    unsigned subdirs;
    unsigned reads; /* since it was last cleared */
};

void dir_summary_set(struct dir_summary *s, struct listing *names, unsigned subdirs,
                     int64_t now_ms);
void dir_summary_clear(struct dir_summary *s);

/* Whether there is one that has not expired. */
bool dir_summary_is_recent(const struct dir_summary *s, int64_t now_ms);
/* Whether the directory also has the same names as then, and they are watched. */
bool dir_summary_is_current(const struct inode *dir, int64_t now_ms);
/* Whether the directory is needed so often that arming it is cheaper than another summary. */
bool dir_summary_is_exhausted(const struct dir_summary *s);

#endif
