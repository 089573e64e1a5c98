/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_REMOVAL_H
#define SERVER_COMMANDS_REMOVAL_H

/*
 * Finds the moment at which the removal of a subtree began, for `zkserver export --before-delete`.
 * This module does no I/O.
 *
 * The log records only the deletes of single znodes. A removal is a series of such deletes by one
 * session, of znodes that are not ephemeral and that existed when the series began. A series ends
 * in either of these cases:
 *
 *   - The session pauses for ten seconds, or for one second if a client writes to the subtree
 *     during the pause.
 *   - The session itself writes to the subtree before it has deleted ten znodes. A later write
 *     does not end the series, because all programs on a mount share one session.
 *
 * The finder chooses the last removal that deleted the subtree's root. If there is no such removal,
 * or if the root exists again or has expired, the finder also considers the later removals, and
 * chooses the removal that has left the most znodes missing. It then extends the chosen removal
 * with the removals of any session just before it, as long as nothing was written in between,
 * because a script may use a new session for each delete.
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
    /* True if the removal deleted the subtree's root and the root was not created again, so that no
     * earlier removal can be chosen instead. */
    bool is_final;
    bool is_cut_short; /* true if the removal may have begun in a gap of the log */
};

struct removal_finder;

/* Creates a finder for removals in the subtree at the path root. The string root must outlive the
 * finder. */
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
/* Returns the earliest removal that was active in the minute before the removal r and has left
 * znodes missing, or NULL if there is none. */
const struct removal *removal_find_previous(const struct removal_finder *f,
                                            const struct removal *r);
/* Returns the last removal that began after the result of removal_find_best and has left znodes
 * missing, or NULL if there is none. Call removal_find_best first. */
const struct removal *removal_find_later(const struct removal_finder *f);

#endif
