/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_DISCARD_H
#define SERVER_STORE_DISCARD_H

#include "server/store/fsops.h"

/* Replaces a member's history by an empty database (core/zab.h: DISCARD). The old files are kept (replaced.h), and so
 * is acceptedEpoch. A crash leaves the old history, a prefix of it, or the empty one. No log writer may be open.
 * 0 or -errno. */
int discard_history(const struct fsops *fs, const char *snapshot_dir, const char *log_dir);

#endif
