/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_REMOVAL_H
#define SERVER_COMMANDS_REMOVAL_H

/*
 * Finds the moment at which the removal of a subtree began, for `zkserver export --before-delete`.
 * This module does no I/O.
 *
 * The log records only the deletes of single znodes, so this module groups them into removals. A
 * removal is a series of deletes by one session. It includes only znodes that are not ephemeral and
 * that existed when the series began. A series ends in either of these cases:
 *
 *   - The session pauses for ten seconds, or for one second if a client writes to the subtree
 *     during the pause.
 *   - The session itself writes to the subtree before it has deleted ten znodes. A later write
 *     does not end the series, because all programs on a mount share one session.
 *
 * The module normally chooses the last removal that deleted the subtree's root. But the root may
 * never have been deleted, may exist again, or may have expired. The module then also considers the
 * later removals, and chooses the one that has left the most znodes missing.
 *
 * Finally, the chosen removal is merged with the removals just before it, unless the subtree was
 * written in between. These may come from any session, because a script may use a new session for
 * each delete.
 */
#include "server/tree/data_tree.h"
#include "server/tree/txn_ops.h"

struct removal {
    int64_t zxid; /* the zxid of the removal's first delete */
    int64_t time_ms;
    int64_t session_id;
    int64_t deleted_count;
    int64_t missing_count; /* how many of the deleted znodes have not been created again */
    int64_t write_count;   /* the number of other writes to the subtree during the removal */
    /* True if this removal deleted the subtree's root, and the root was not created again. No
     * earlier removal can then be a better choice for --before-delete. */
    bool is_final;
    bool is_cut_short; /* true if the removal may have begun in a gap of the log */
};

struct removal_finder;

/* Creates a finder, which detects removals in the subtree whose path is `root`. That string must
 * outlive the finder. */
struct removal_finder *removal_finder_new(const char *root);
void removal_finder_free(struct removal_finder *f);

/* Processes the next txn of the log. Call this function before applying the txn to the tree. */
void removal_finder_take(struct removal_finder *f, const struct data_tree *tree,
                         const struct txn *txn);

/* Records that the log has a gap before the next txn, so that changes of the subtree may be
 * missing. */
void removal_finder_take_gap(struct removal_finder *f);

/* Returns the removal that --before-delete should undo, or NULL if there is none. has_root says
 * whether the subtree's root exists at the end of the log. The results of all removal_find_*
 * functions stay valid until the finder processes another txn. */
const struct removal *removal_find_best(struct removal_finder *f, bool has_root);
/* Looks for other removals that deleted znodes in the minute before the removal r, and whose znodes
 * have not all been created again. Returns the earliest of them, or NULL if there is none. */
const struct removal *removal_find_previous(const struct removal_finder *f,
                                            const struct removal *r);
/* Looks for removals that began after the one that removal_find_best returned, and whose znodes
 * have not all been created again. Returns the last of them, or NULL if there is none. Call
 * removal_find_best first. */
const struct removal *removal_find_later(const struct removal_finder *f);

#endif
