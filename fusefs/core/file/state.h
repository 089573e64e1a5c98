/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_STATE_H
#define FUSEFS_CORE_FILE_STATE_H

/* What file/ keeps in each inode. Types only, so that lower layers can embed them. */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"

/* handle.h, commit.h */
struct inode_open_files {
    struct list handles;
    unsigned writers;           /* handles open for writing */
    struct list active_writers; /* those that have changed the file; see handle_note_writer */
    /* So that a request does not visit every handle. The flags stay set until the last one is closed. */
    bool has_cached;       /* one reads through the page cache */
    bool has_locked;       /* one has had a lock */
    int64_t settled_mzxid; /* none was an unread stale reader at this version */
    bool is_appending;     /* an append is in flight, see commit_sm.h */
    struct list appends;   /* struct commit, queued after it */
    bool read_early;       /* it was read while a local write was not yet stored */
};

#endif
