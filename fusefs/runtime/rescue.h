/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_RESCUE_H
#define FUSEFS_RUNTIME_RESCUE_H

/*
 * Saves the data that could not be stored in ZooKeeper before the mount ended. The files are
 * written to one new directory, /var/tmp/zkfs-XXXXXX, which only the daemon's user can read. The
 * log records the original path and the saved copy of each file.
 */
struct core;

/* Saves a local copy of every file that still has unstored data. Call it after all other threads
 * have stopped. */
void rescue_files(const struct core *core);

#endif
