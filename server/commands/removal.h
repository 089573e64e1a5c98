/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_REMOVAL_H
#define SERVER_COMMANDS_REMOVAL_H

/*
 * Finds the moment at which the removal of a subtree began, for `zkserver export --before-delete`. Pure.
 *
 * The log has only single deletes. A removal is a series of them by one session, of znodes that are not ephemeral and
 * existed when the series began. It ends
 *
 *  - at a pause of ten seconds, or of one second in which a client wrote to the subtree;
 *  - when that session itself writes to the subtree, unless it has deleted ten znodes by then: all programs on a mount
 *    share one session.
 *
 * The last removal of the subtree's root is chosen. If there is none, or the root exists again or has expired, the later removals
 * compete with it: the one that has left the most znodes missing wins. It then takes in the removals of any session just
 * before it, as long as nothing was written in between: a script may use one session for each delete.
 */
#include "server/tree/data_tree.h"
#include "server/tree/txn_ops.h"

struct removal {
    int64_t zxid; /* of its first delete */
    int64_t time_ms;
    int64_t session_id;
    int64_t deleted_count;
    int64_t missing_count; /* of these, not created again */
    int64_t write_count;   /* other changes of the subtree while it ran */
    bool is_final;         /* it has deleted the subtree's root for good, so no earlier removal competes */
    bool is_cut_short;     /* it may have begun in a gap of the history */
};

struct removal_finder;

/* root is borrowed. */
struct removal_finder *removal_finder_new(const char *root);
void removal_finder_free(struct removal_finder *f);

/* Takes in a txn before it is applied to the tree. */
void removal_finder_take(struct removal_finder *f, const struct data_tree *tree,
                         const struct txn *txn);

/* Takes in that changes of the subtree may be missing before the next txn. */
void removal_finder_take_gap(struct removal_finder *f);

/* These stay valid until the next txn is taken in. NULL: there is none. */
const struct removal *removal_find_best(struct removal_finder *f, bool has_root);
/* The first removal of the minute before this one that has left znodes missing. */
const struct removal *removal_find_previous(const struct removal_finder *f, const struct removal *r);
/* After removal_find_best: the last removal after its result that has left znodes missing. */
const struct removal *removal_find_later(const struct removal_finder *f);

#endif
