/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_PAST_TREE_H
#define SERVER_STORE_PAST_TREE_H

/*
 * Rebuilds the tree of a past point from the newest snapshot that allows it.
 *
 * Apache's snapshots are fuzzy: they may hold changes from after their zxid, and so from after the point. The digest in the
 * log proves that a replayed tree has none. Without digests, the subtree is checked against the later txns instead. If it
 * has such a change, an older snapshot is used.
 *
 * A history that was set aside may end with txns of the one that replaced it. Its end is then the last state that a
 * digest or a snapshot confirms.
 *
 * A point in a gap of the log gives the state before the gap if the subtree is the same after it.
 */
#include "server/store/replay.h"

struct past_tree {
    int64_t zxid;    /* of the last txn applied */
    int64_t time_ms; /* of that txn; 0: unknown, because a snapshot ends with it */
    bool is_cut_short; /* the files go on, but with txns that do not fit this tree */
};

/* Fills r->tree, of which the subtree at root is exact. POINT_NONE is the end of the log. 0; -ERANGE if the files do not
 * reach the point; or an error of replay.h. r->error describes either. */
int past_tree_load(struct replay *r, struct point at, const char *root, struct past_tree *out);

#endif
