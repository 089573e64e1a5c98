/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_ORPHAN_H
#define FUSEFS_CORE_FILE_ORPHAN_H

/*
 * Files that this mount has deleted, or renamed another one over, while somebody has them open. As on a local disk they
 * live on without a name: as an in-memory file (memfile.h) that no directory shows, until the last descriptor
 * is closed. All descriptors share the bytes.
 */
#include <stdbool.h>

struct core;
struct inode;
struct value;

/* Whether the inode is such a file: it can still be opened, by /proc/PID/fd, and truncated. */
bool orphan_is(const struct inode *inode);

/* Whether the inode's bytes have to be read before its znode is deleted. */
bool orphan_needs_value(const struct inode *inode);

/* Keeps the bytes of a file whose znode this mount has just deleted, if it is open; the inode dies next. What was written and not
 * committed is part of them. last is what was read before, for when the cache has nothing. Without memory the file is as if
 * another host had deleted it. */
void orphan_keep(struct core *core, struct inode *inode, struct value *last);

#endif
