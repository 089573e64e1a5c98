/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_TXNLOG_TIME_H
#define SERVER_STORE_TXNLOG_TIME_H

/* Finds the transaction log file that covers a given time, by reading the first txn of each file.
 * It is safe to use while a server is writing the log. */
#include <stdint.h>

#include "server/store/fsops.h"

/* Sets *zxid to the first txn of the newest log file that begins at or before wall_ms, or to -1 if
 * there is no such file. The search stops at the first file that begins after wall_ms, even if
 * later files have earlier times because a leader's clock was set back. Returns 0 or -errno. */
int txnlog_find_file_at(const struct fsops *fs, const char *dir, int64_t wall_ms, int64_t *zxid);

#endif
