/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_TXNLOG_TIME_H
#define SERVER_STORE_TXNLOG_TIME_H

/* Finds a time in the transaction log, by the first txn of each file. May run while the server logs. */
#include <stdint.h>

#include "server/store/fsops.h"

/* Sets *zxid to the first txn of the newest file that begins at or before wall_ms, or to -1 if there is none. If a
 * leader's clock was set back, the search ends at the first file that begins later. 0 or -errno. */
int txnlog_find_file_at(const struct fsops *fs, const char *dir, int64_t wall_ms, int64_t *zxid);

#endif
