/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_STATE_H
#define FUSEFS_CORE_FILE_STATE_H

/* What file/ keeps in each inode. Types only, so that lower layers can embed them. */
#include <stdbool.h>

#include "common/list.h"

/* handle.h, commit.h */
struct inode_open_files {
    struct list handles;
    unsigned writers;    /* handles open for writing */
    bool is_appending;   /* an append is in flight, see commit_sm.h */
    struct list appends; /* struct commit, queued after it */
    bool read_early;     /* it was read while a local write was not yet stored */
};

#endif
