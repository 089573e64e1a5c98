/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_RESCAN_H
#define FUSEFS_CORE_READ_RESCAN_H

/*
 * Finds the files that have changed while the mount had no connection, in directories of too many files to know each. What
 * is known of a file has a watch that libzookeeper sets again, and the server tells of it then. The watch of a tree, which
 * tells of the others, is told of later changes only, so each name is asked about (watch_gap.h).
 */
struct core;
struct inode;

/* Notes up to which change the directory's files were told of. For a new connection, before its tree is watched again. */
void rescan_note_gap(struct core *core, struct inode *dir);

/* Begins the search, now that the directory's tree is watched again. */
void rescan_start(struct core *core, struct inode *dir);

#endif
