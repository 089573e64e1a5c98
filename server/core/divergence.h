/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_DIVERGENCE_H
#define SERVER_CORE_DIVERGENCE_H

/*
 * Records where two histories of transactions have diverged, and finds out whether a client has
 * written since then (ZAB-24).
 *
 * Histories diverge when a member serves without its quorum, and no operator has commanded that.
 * That member and the servers that join it are the "new side", and the other members are the "old
 * side". After the point of divergence, epochs and zxids no longer show which side is ahead. The
 * servers of the new side therefore record the point and announce it. zab_divergence.h decides how
 * a server reacts. The module does no I/O.
 */
#include "server/core/history.h"
#include "server/tree/data_tree.h"

/* What has become of a member that left its quorum, so that the histories diverged. The values are
 * stored on disk and sent to other servers, so they must not change. */
enum divergence_stage {
    DIVERGENCE_NONE,
    DIVERGENCE_STANDALONE, /* the member has run standalone, and has had no leader since then */
    DIVERGENCE_LONE, /* the member is the only voter of a member list that it activated by itself */
    DIVERGENCE_GROWN, /* other voters have since joined the member that left */
    /* The member ran standalone, and a quorum of its old ensemble then elected it. */
    DIVERGENCE_REJOINED,
};

struct divergence_point {
    int64_t zxid;   /* the member that left has every txn that was committed up to this zxid */
    int64_t digest; /* digest of the persistent znodes at zxid, or 0 if unknown */
};

struct divergence {
    enum divergence_stage stage;
    int64_t sid; /* the id of the member that left its quorum */
    struct divergence_point point;
    int64_t epoch; /* the epoch in which the stage was reached; 0 at DIVERGENCE_STANDALONE */
    /* True if this server was a member with its own data when it joined the side that left the
     * quorum, and those data had no client write after the point where the histories diverged. */
    bool is_witness;
    /* If the member that left had been following a lone voter (a server that had itself left its
     * quorum), this is that voter's id. The field point is then where that voter's history
     * diverged. */
    int64_t parent_sid;
    /* The zxid at which the member left the voter parent_sid, or 0 if it followed no such voter. */
    int64_t parent_zxid;
    /* The zxid and the epoch of the previous time that histories diverged, or 0 if they never
     * did. */
    int64_t previous_zxid;
    int64_t previous_epoch;
};

/* Returns a digest of everything that clients have written to the tree. Takes time proportional to
 * the number of quotas. */
int64_t divergence_digest_tree(const struct data_tree *t);
/* Returns the point at which a server's history diverges if the server leaves its quorum with the
 * tree t. zxid is how far the server's history reaches (see zxid_position). Walks the whole
 * tree. */
struct divergence_point divergence_point_at(const struct data_tree *t, int64_t zxid);
/* Returns the record of diverged histories for the member sid, which leaves its quorum at the given
 * point. old is the member's current record. If old is still open (see divergence_is_open) and has
 * an earlier point, the new record keeps the earlier point. */
struct divergence divergence_begin(const struct divergence *old, enum divergence_stage stage,
                                   int64_t sid, struct divergence_point point);

/* Returns true if `restore` or `force-members` has run and the server has had no leader since. In
 * that case an operator has chosen this history, so serving alone is not recorded as a divergence
 * of histories. */
static inline bool divergence_is_commanded(int64_t accepted_epoch, int64_t current_epoch,
                                           int64_t restored_epoch)
{
    return accepted_epoch == restored_epoch && current_epoch < restored_epoch;
}

/* Returns true if a member has left its quorum, and has not yet been part of a quorum of several
 * voters again. */
static inline bool divergence_is_open(const struct divergence *f)
{
    return f->stage == DIVERGENCE_STANDALONE || f->stage == DIVERGENCE_LONE;
}

static inline bool divergence_is_same(const struct divergence *a, const struct divergence *b)
{
    return a->stage != DIVERGENCE_NONE && b->stage != DIVERGENCE_NONE && a->sid == b->sid &&
           a->point.zxid == b->point.zxid;
}

/* If the servers with the records a and b both have the history of the same lone voter (a server
 * that left its quorum), returns the zxid up to which they share that history. Otherwise returns
 * 0. */
int64_t divergence_find_shared(const struct divergence *a, const struct divergence *b);

/* Selects whether divergence_has_writes counts a change of an ephemeral znode, such as a lock's
 * entry, as a write if the session was created before the histories diverged. */
enum divergence_locks { DIVERGENCE_LOCKS_COUNT, DIVERGENCE_LOCKS_IGNORED };

/*
 * Returns true if the history contains a client's write after the point where the histories
 * diverged.
 *
 * Creating or closing a session, changing a pin (a mount's znode below /zookeeper/zkfs) and the
 * expiry of a znode do not count as writes. A change of an ephemeral znode counts only if its
 * session was created before the point and still exists, because that client could miss the change
 * on the other side. If the txns in memory are inconclusive or do not reach back to the point, the
 * function compares digests, which walks the whole tree.
 */
bool divergence_has_writes(const struct data_tree *t, const struct history *h,
                           struct divergence_point point, enum divergence_locks locks);
/* Returns the zxid up to which the history is known to have every committed txn. This is normally
 * the given zxid. It is an earlier zxid only if the txns in memory show that a quorum skipped
 * epochs there, because the quorum needed a member that had lost its data (D7). */
int64_t divergence_find_complete(const struct history *h, int64_t zxid);

/* Appends the record f as a line of text: "\n#fork=1," and then the fields in the order of the
 * struct. Appends nothing if the stage is DIVERGENCE_NONE. */
void divergence_print(const struct divergence *f, struct buf *out);
/* Parses the line that divergence_print writes. Returns a zeroed struct if text has no valid such
 * line. */
struct divergence divergence_parse(struct slice text);

#endif
