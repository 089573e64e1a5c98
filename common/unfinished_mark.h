/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_UNFINISHED_MARK_H
#define COMMON_UNFINISHED_MARK_H

/*
 * A mount marks an empty znode whose writer has not closed it yet: one transaction creates the
 * znode and sets its empty data twice. Setting it once would not do, because other clients create a
 * key and set it in one transaction too. A directory or an ephemeral znode never counts as marked.
 */
#include <stdbool.h>
#include <stdint.h>

enum { UNFINISHED_VERSION = 2 };

/* Returns true if these fields of an empty, persistent file's Stat are the mark. */
static inline bool unfinished_mark_is(int64_t version, int64_t czxid, int64_t mzxid)
{
    return version == UNFINISHED_VERSION && mzxid == czxid;
}

#endif
