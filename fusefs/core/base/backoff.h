/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_BACKOFF_H
#define FUSEFS_CORE_BASE_BACKOFF_H

/* Which failed background reads are sent again, and when. */
#include <stdbool.h>

#include <zookeeper/zookeeper.h>

/* Between two log lines about them. */
enum { BACKOFF_LOG_MS = 60000 };

/* False for an answer about the znode, for a request that is wrong in itself, and for a closed session. */
static inline bool backoff_applies(int rc)
{
    return rc != ZOK && rc != ZNONODE && rc != ZNOAUTH && rc != ZBADARGUMENTS && rc != ZCLOSING;
}

/* Returns the pause that follows one of last_ms; 0: there was none. */
static inline int backoff_next_ms(int last_ms)
{
    enum { FIRST_MS = 50, MAX_MS = 5000 };
    if (last_ms == 0) {
        return FIRST_MS;
    }
    return last_ms < MAX_MS / 2 ? 2 * last_ms : MAX_MS;
}

#endif
