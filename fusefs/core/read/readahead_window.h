/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_READAHEAD_WINDOW_H
#define FUSEFS_CORE_READ_READAHEAD_WINDOW_H

/* What readahead.c, which follows the access pattern, shares with readahead_window.c, which reads. */
#include <stdint.h>

#include "fusefs/core/tree/inode.h"

struct core;
struct readahead_stream;

/* A run ends after this time without an access. */
enum { READAHEAD_IDLE_MS = 2000 };

/* What the cache knows of a directory entry. */
struct readahead_entry {
    enum inode_kind kind;
    size_t children;
    size_t value_bytes;
};

struct readahead_entry readahead_entry(const struct core *core, const struct inode *dir,
                                       size_t index);

/* Requests what is missing in the stream's window. */
void readahead_fill(struct readahead_stream *s);

/* Returns the id of the last run that has requested a part of the inode; 0: none, or it is not pinned any more. */
uint64_t readahead_last_run(const struct inode *inode);

#endif
