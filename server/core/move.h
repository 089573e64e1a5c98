/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_MOVE_H
#define SERVER_CORE_MOVE_H

/*
 * W6: the leader records each resumption of a session as a *move*, so that the history shows which
 * connection is the session's latest. A move is an error txn, which Apache's servers log and
 * ignore. Delivering it closes the earlier connections, and lets the new one write (K3, K4).
 *
 * A learner recognises the txn of a forwarded write by its session and cxid, and some clients
 * restart their cxids on every connection. The move separates the txns of two connections.
 */
#include "common/proto/opcode.h"
#include "common/proto/txn.h"
#include "common/proto/zk_err.h"

enum { CXID_MOVE = -1 };

/* The key of the line in LEADERINFO by which a leader promises to record moves. Its field is the
 * leader's currentEpoch before this one. */
#define MOVE_PROMISE_KEY "\n#moves=1,"

/* Whether the txn is a move, or refuses a write that came through an earlier connection. */
static inline bool move_is_cause_of(const struct txn *txn)
{
    return txn->hdr.type == OP_ERROR && txn->body.error.err == ZK_SESSION_MOVED;
}

static inline bool move_is_txn(const struct txn *txn)
{
    return move_is_cause_of(txn) && txn->hdr.cxid == CXID_MOVE;
}

#endif
