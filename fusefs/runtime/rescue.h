/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_RESCUE_H
#define FUSEFS_RUNTIME_RESCUE_H

/*
 * What the ensemble has not taken before the mount ended: the bytes go to files in a new folder, /var/tmp/zkfs-XXXXXX,
 * which only this user can read, and the log says which file was where.
 */
struct core;

/* Writes all scratch files that are left. No other thread is at work any more. */
void rescue_files(const struct core *core);

#endif
