/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_GIVEN_UP_H
#define SERVER_STORE_GIVEN_UP_H

/*
 * Tells the operator what a member loses to a leader that may lack acknowledged txns, as after
 * `force-members`. The txns that any other leader replaces were never committed.
 * No writer may have the log open. The module changes no file.
 */
#include "server/store/fsops.h"
#include "server/tree/data_tree.h"

struct given_up {
    int64_t txns;
    int64_t writes;   /* those of the txns that are not about sessions or failed requests */
    bool is_partial;  /* there may be more, because part of the log is purged or unreadable */
    bool is_estimate; /* there may be fewer, because the leader may have the first of them */
    int64_t wall_ms;  /* when they were counted */
};

/* Returns the last txn up to the end of `epoch` that has left its zxid in the leader's tree. The
 * leader may also have later ones, whose changes were overwritten. Walks the whole tree. */
int64_t given_up_estimate_shared(const struct data_tree *leaders, int64_t epoch);
/* Counts the txns after zxid. Call it before they are set aside. */
struct given_up given_up_count(const struct fsops *fs, const char *log_dir, int64_t zxid,
                               size_t entry_bytes_max);
/* Logs the counts and where the txns are now, as a warning if a write may be among them. */
void given_up_report(const struct fsops *fs, const char *snapshot_dir, struct given_up lost);

#endif
