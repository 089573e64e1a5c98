/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_ORPHAN_H
#define FUSEFS_CORE_FILE_ORPHAN_H

/*
 * An orphan is a file that this mount has deleted, or replaced by a rename, while a program still
 * has it open. As on a local disk, the file lives on without a name until its last descriptor is
 * closed. It becomes an in-memory file (memfile.h) that no directory lists, and all of its
 * descriptors share the same bytes.
 */
#include <stdbool.h>

struct core;
struct inode;
struct value;

/* Returns true if the inode is a deleted file that stays in memory because it is still open. Such a
 * file can still be truncated, and can be opened again through /proc/PID/fd. */
bool orphan_is(const struct inode *inode);

/* Returns true if the file's value must be read before its znode is deleted, because the file is
 * open and the value is not cached. */
bool orphan_needs_value(const struct inode *inode);

/* Keeps an open file's contents in memory after this mount has deleted its znode. Call this
 * function just before the inode is marked as dead. The contents include writes that have not been
 * stored. `last` is the value that was read before the deletion, and is used if the cache has no
 * value. If memory is exhausted, the file behaves as if another host had deleted it. */
void orphan_keep(struct core *core, struct inode *inode, struct value *last);

#endif
