/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_DISCARD_H
#define SERVER_STORE_DISCARD_H

#include "server/store/fsops.h"

/* Replaces the snapshots and logs of an ensemble member with an empty database (the action DISCARD
 * in core/zab.h). The old files are set aside (replaced.h), and acceptedEpoch stays unchanged. A
 * crash leaves the old history, a prefix of the old history, or the empty database. The log must
 * not be open for writing. Returns 0 or -errno. */
int discard_history(const struct fsops *fs, const char *snapshot_dir, const char *log_dir);

#endif
