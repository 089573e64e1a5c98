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

/* The state of a member that left its quorum to serve alone, so that its history diverged from that
 * of the other members. The values are stored on disk and sent to other servers, so they must not
 * change. */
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
    /* The epoch in which `stage` got its current value; 0 for DIVERGENCE_STANDALONE. */
    int64_t epoch;
    /* True if this server can confirm that it never received the client writes that the old quorum
     * may have logged after `point` (F16). The flag is set by the member that left the quorum, and
     * by a member that later joined it with data that had no such write. */
    bool is_witness;
    /* The member `sid` may have been following another server that had itself left its quorum to
     * serve alone. In that case parent_sid is the id of that other server, and `point` is where the
     * other server's history diverged. */
    int64_t parent_sid;
    /* The zxid at which the member `sid` stopped following the server parent_sid, or 0 if there is
     * no such server. */
    int64_t parent_zxid;
    /* The zxid and the epoch of the previous time that histories diverged, or 0 if they never
     * did. */
    int64_t previous_zxid;
    int64_t previous_epoch;
};

/* Returns a digest of the znodes outside /zookeeper and of the quota limits. Takes time
 * proportional to the number of quotas. */
int64_t divergence_digest_tree(const struct data_tree *t);
/* Returns the point at which a server's history diverges if the server leaves its quorum now. t is
 * the server's tree, and zxid is the end of its history (see zxid_position). The function walks the
 * whole tree. */
struct divergence_point divergence_point_at(const struct data_tree *t, int64_t zxid);
/* Returns a new struct divergence for the member sid, which leaves its quorum at the given point.
 * `old` describes the member's previous divergence. If divergence_is_open(old) is true and `old`
 * has an earlier point, the result keeps that earlier point. */
struct divergence divergence_begin(const struct divergence *old, enum divergence_stage stage,
                                   int64_t sid, struct divergence_point point);

/* Returns true if `restore` or `force-members` has set the accepted epoch, and the server has
 * neither entered that epoch nor accepted another since. In that case an operator has chosen this
 * history, so serving alone is not recorded as a divergence of histories. */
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

/* Checks whether two servers share the history of one server that left its quorum to serve alone. a
 * and b are the divergence records of the two servers. Returns the zxid up to which they share that
 * history, or 0 if they do not share it. */
int64_t divergence_find_shared(const struct divergence *a, const struct divergence *b);

/* Selects how divergence_has_writes treats ephemeral znodes, such as those of locks, whose session
 * was created before the histories diverged. Changes to these znodes either count as writes or are
 * ignored. */
enum divergence_locks { DIVERGENCE_LOCKS_COUNT, DIVERGENCE_LOCKS_IGNORED };

/*
 * Returns true if a client has written to this server's history after the point where it diverged
 * from another history.
 *
 * The following do not count as writes: creating or closing a session, the expiry of a znode, and
 * changes to the znodes that mounts keep below /zookeeper/zkfs. A change of an ephemeral znode
 * counts only if its session was created before the point and still exists. That client could
 * notice that its change is missing from the other history.
 *
 * If the txns in memory are inconclusive or do not reach back to the point, the function compares
 * digests of the tree, which requires a walk of the whole tree.
 */
bool divergence_has_writes(const struct data_tree *t, const struct history *h,
                           struct divergence_point point, enum divergence_locks locks);
/* Returns the zxid up to which the history is known to have every committed txn. This is normally
 * the argument zxid. The result is earlier if the txns in memory show a large jump in epochs there.
 * Such a jump means that a quorum depended on a member that had lost its data (D7). */
int64_t divergence_find_complete(const struct history *h, int64_t zxid);

/* Appends the record f as a line of text: "\n#fork=1," and then the fields in the order of the
 * struct. Appends nothing if the stage is DIVERGENCE_NONE. */
void divergence_print(const struct divergence *f, struct buf *out);
/* Parses the line that divergence_print writes. Returns a zeroed struct if text has no valid such
 * line. */
struct divergence divergence_parse(struct slice text);

#endif
