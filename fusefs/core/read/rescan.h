/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_RESCAN_H
#define FUSEFS_CORE_READ_RESCAN_H

/*
 * Rescans a directory after a reconnect, if it has too many files to cache each. libzookeeper restores the watches of cached
 * files, and the server reports what those have missed. The recursive watch that covers the others reports only later changes,
 * so the Stat of each is read (watch_gap.h).
 */
struct core;
struct inode;

/* Records the start of the gap. Call it on a new connection, before the recursive watch is restored. */
void rescan_note_gap(struct core *core, struct inode *dir);

/* Starts the rescan, once that watch is restored. */
void rescan_start(struct core *core, struct inode *dir);

#endif
