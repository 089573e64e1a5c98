/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_TXNLOG_END_H
#define SERVER_STORE_TXNLOG_END_H

/*
 * Finds where the readable log ends, and whether it ends at damage, for commands that only read.
 * A server may be appending meanwhile, and Apache's server takes no lock that would reveal this.
 * The end of its log can then look damaged at any moment, so damage counts only if a second reading
 * stops at the same txn.
 */
#include "server/store/fsops.h"

enum txnlog_end_state {
    TXNLOG_END_INTACT,  /* at most the beginning of one record follows */
    TXNLOG_END_CUT,     /* a starting server would copy what follows, and truncate the log */
    TXNLOG_END_REFUSED, /* a server would not start */
};

struct txnlog_end {
    enum txnlog_end_state state;
    int64_t zxid; /* of the last txn before the end or the damage, or 0 */
};

/* Reads the newest file. If that does not begin with a valid record, earlier files are read too,
 * unless a snapshot of snapshot_zxid covers them. Returns 0, or -errno if a file cannot be read. */
int txnlog_end_find(const struct fsops *fs, const char *dir, int64_t snapshot_zxid,
                    size_t entry_bytes_max, struct txnlog_end *end);

/* Returns true if the state at zxid is at or past the damage, and may lack txns that the damage
 * hides. A snapshot can be past the damage and lack nothing. */
bool txnlog_end_hides_txns(const struct fsops *fs, const char *dir, size_t entry_bytes_max,
                           struct txnlog_end end, int64_t zxid);

/* Reads the log from snapshot_zxid up to zxid once, as recovery would. Returns the error if txns on
 * the way are damaged or missing, and NULL otherwise, even if a file cannot be read. The caller
 * frees the text. */
char *txnlog_end_find_obstacle(const struct fsops *fs, const char *dir, size_t entry_bytes_max,
                               int64_t snapshot_zxid, int64_t zxid);

#endif
