/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_RESCAN_H
#define FUSEFS_CORE_READ_RESCAN_H

/*
 * Finds the changes that the mount missed while it was disconnected, in a directory that has too
 * many files to cache each of them. libzookeeper restores the watches of cached files, and the
 * server reports the changes that those watches missed. The other files are covered by a recursive
 * watch, which reports only changes made after it is restored. So the mount reads the Stat of each
 * file (watch_gap.h).
 */
struct core;
struct inode;

/* Records the zxid after which changes in the directory may have been missed. Call this on a new
 * connection, before the recursive watch is restored. */
void rescan_note_gap(struct core *core, struct inode *dir);

/* Starts searching the directory for missed changes. Call this once its recursive watch is
 * restored. */
void rescan_start(struct core *core, struct inode *dir);

#endif
