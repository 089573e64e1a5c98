/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_LOG_RESYNC_H
#define SERVER_STORE_LOG_RESYNC_H

/*
 * Makes the end of the transaction log durable when the server starts. If the previous process was
 * killed, data that it had written but not synced may still be only in the page cache. Recovery can
 * read that data, but a power failure would lose it. The server must therefore sync these txns
 * before it treats them as part of its history.
 */
#include <stddef.h>

#include "server/store/fsops.h"

/* Rewrites and syncs the end of the log file `name`, which must be the newest log file in dir.
 * entry_bytes_max is the size of the largest log entry (see txnlog_file.h). Returns 0 or -errno. */
int log_resync(const struct fsops *fs, const char *dir, const char *name, size_t entry_bytes_max);

#endif
