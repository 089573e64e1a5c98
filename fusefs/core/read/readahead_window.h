/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_READAHEAD_WINDOW_H
#define FUSEFS_CORE_READ_READAHEAD_WINDOW_H

/* The internal interface of read-ahead. readahead.c tracks the order in which each thread accesses
 * the tree, and readahead_window.c reads the entries that the thread is expected to access next. */
#include <stdint.h>

#include "fusefs/core/tree/inode.h"

struct core;
struct readahead_stream;

/* A run of sequential accesses ends after this time without an access. */
enum { READAHEAD_IDLE_MS = 2000 };

/* What the cache knows about a directory entry. */
struct readahead_entry {
    enum inode_kind kind;
    size_t children;
    size_t value_bytes;
};

struct readahead_entry readahead_entry(const struct core *core, const struct inode *dir,
                                       size_t index);

/* Sends reads for the entries that the stream's thread is expected to access next, unless they are
 * already cached. The stream's read-ahead window limits how much is read. */
void readahead_fill(struct readahead_stream *s);

/* Returns the id of the last read-ahead run that requested something for the inode. Returns 0 if
 * there was none, or if the inode is no longer pinned. */
uint64_t readahead_last_run(const struct inode *inode);

#endif
