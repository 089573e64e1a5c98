/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_BACKOFF_H
#define FUSEFS_CORE_BASE_BACKOFF_H

/* Decides which failed background reads are retried, and how long to wait before each retry. */
#include <stdbool.h>

#include <zookeeper/zookeeper.h>

/* The minimum time between two log messages about failed background reads. */
enum { BACKOFF_LOG_MS = 60000 };

/* Returns true if a read that ended with rc should be retried. A read is not retried if it
 * succeeded, if the znode is missing or unreadable, if the request itself is invalid, or if the
 * session is closed. */
static inline bool backoff_applies(int rc)
{
    return rc != ZOK && rc != ZNONODE && rc != ZNOAUTH && rc != ZBADARGUMENTS && rc != ZCLOSING;
}

/* Returns the delay before the next retry. last_ms is the previous delay, or 0 for the first
 * retry. */
static inline int backoff_next_ms(int last_ms)
{
    enum { FIRST_MS = 50, MAX_MS = 5000 };
    if (last_ms == 0) {
        return FIRST_MS;
    }
    return last_ms < MAX_MS / 2 ? 2 * last_ms : MAX_MS;
}

#endif
