/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_PAST_TREE_H
#define SERVER_STORE_PAST_TREE_H

/*
 * Rebuilds the tree as it was at a past point, by replaying the log from the newest suitable
 * snapshot.
 *
 * Apache's snapshots are fuzzy: they may contain changes from after their own zxid, and therefore
 * from after the requested point. A matching digest in the log proves that the replayed tree has no
 * such changes. If the log has no digests, this module compares the subtree with the later txns
 * instead. If the subtree already contains a later change, an older snapshot is used.
 *
 * A history that was set aside (replaced.h) may end with txns of the history that replaced it. In
 * that case, its end is taken to be the last state that a digest or a snapshot confirms. If its
 * log is damaged, it ends before the damage.
 *
 * If the point lies in a gap of the log, the result is the state before the gap, provided that the
 * subtree is the same after the gap.
 */
#include "server/store/replay.h"

struct past_tree {
    int64_t zxid;    /* the zxid of the last txn that was applied to the tree */
    int64_t time_ms; /* the time of the last txn, or 0 (unknown) if no txn followed the snapshot */
    /* True if the log continues with damage or with a different history, which was not applied. */
    bool is_cut_short;
};

/* Loads r->tree with its state at the point `at`, where POINT_NONE means the end of the log. Only
 * the subtree at root is guaranteed to be exact. Returns 0, -ERANGE if the files do not cover the
 * point, or one of the errors listed in replay.h. After a failure, r->error has the message. */
int past_tree_load(struct replay *r, struct point at, const char *root, struct past_tree *out);

#endif
