/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_DIGEST_LOG_H
#define SERVER_TREE_DIGEST_LOG_H

/* What the tree's digest was at some zxids, the same ones on every server, so that people can
 * compare two servers at one moment (`hash`). As Apache: every 128th zxid, the last 1024 of them.
 * Pure. */
#include <stdint.h>

enum { DIGEST_LOG_INTERVAL = 128, DIGEST_LOG_MAX = 1024 };

struct zxid_digest {
    int64_t zxid;
    uint64_t digest;
};

struct digest_log {
    struct zxid_digest entries[DIGEST_LOG_MAX]; /* a ring */
    uint64_t count;                             /* ever; the next one's place follows from it */
};

/* Takes in the tree's digest after the txn of this zxid. */
static inline void digest_log_note(struct digest_log *log, int64_t zxid, uint64_t digest)
{
    if (zxid % DIGEST_LOG_INTERVAL == 0) {
        log->entries[log->count++ % DIGEST_LOG_MAX] = (struct zxid_digest){ zxid, digest };
    }
}

#endif
