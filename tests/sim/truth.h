/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIM_TRUTH_H
#define TESTS_SIM_TRUTH_H

/*
 * What must hold, whatever happens. The truth sees every txn that any server hands to its log, every txn
 * that a serving server has delivered, and every answer that a user gets.
 *
 * The names are those of the TLA+ specification of Zab.
 *
 *   after each step   a zxid is made by the leader of its epoch, without a gap (Integrity,
 *                     LocalPrimaryOrder), and has one content and one predecessor on every server
 *                     (TotalOrder)
 *                     what serving servers deliver is one row in the order of zxids (PrefixConsistency,
 *                     Agreement, GlobalPrimaryOrder), and equal trees go with equal zxids (S14)
 *                     what a server reads back from its log, for itself or a learner, is that row (S8)
 *                     what is delivered is on the disks of a quorum, and stays on those of one
 *                     (CommittedLogDurability): of the members of its time, a change of those on a
 *                     quorum of the old and of the new ones (ZAB-15)
 *                     a serving learner has delivered what it was told is committed (S3)
                     no user is shown an older state than before in its session (MonotonicRead)
 *                     no session is closed by the servers before its time (W3)
 *                     an epoch has one serving leader, and it has every committed txn from its first
 *                     moment (LeaderLogCompleteness, PrimaryIntegrity)
 *   at the end        the committed row is replayed on a tree of its own: every answered write is in it, with
 *                     this result; every read shows the tree of its zxid; a later write has a higher zxid
 *                     than one answered before it began; a read behind a sync sees all that had been
 *                     answered before the sync; watches fired before what they announce was shown; no
 *                     session wrote after its end, and its ephemerals ended with it; each write took
 *                     effect at most once (writes.h)
 *                     all servers serve the same tree, and know the same members, even if they are
 *                     none of them, and who follows the leader
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "server/core/quorum_config.h"
#include "tests/sim/registers.h"

struct world;
struct node;
struct user;

/* One txn, as some server has logged it. */
struct known_txn {
    int64_t zxid;
    int64_t prev; /* the one before it in that log */
    struct buf entry;
    int64_t logged_us; /* first */
    bool is_committed;
    bool has_digest;
    uint64_t digest; /* of the tree after it, on some server */
};

/* A write, or one op of a multi. */
struct op_part {
    int32_t type;
    int32_t version; /* that it asks for, or -1 */
    char path[16];
};

enum { OP_PARTS_MAX = 4 };

/* One request of a user. */
struct op {
    int32_t user;
    int64_t session_id;
    int64_t connection; /* counts the user's */
    int32_t xid;
    int32_t type;
    char path[32];
    int64_t invoked_us;
    int64_t answered_us;
    int64_t floor_zxid; /* behind a sync: everything up to here must show */
    int32_t err;
    int64_t zxid;      /* of the answer */
    struct buf answer; /* the record behind the header */
    bool wants_watch;
    int32_t flags;                      /* of a create */
    struct op_part parts[OP_PARTS_MAX]; /* of a write */
    int32_t part_count;
    int64_t value;     /* that it writes; 0: none, or a delete */
    bool is_unlogged;  /* the end of a local session */
    bool is_read_only; /* a read from a server without a leader */
    int64_t synced_us; /* a read behind a sync: when that began; else 0 */
};

/* Returns whether a write that was answered has changed the tree. */
bool op_has_written(const struct op *op);
/* Fails the run because of this request. */
_Noreturn void op_fail(const struct world *w, const struct op *op, const char *what);

/* One watch of a user, from the read that set it until it fired or its session ended. */
struct watch_seen {
    int32_t user;
    bool is_child;
    bool had_node; /* else it waits for the node to be created */
    char path[32];
    int64_t set_us;
    int64_t set_zxid;
    int64_t seen_zxid; /* the newest the user had been shown when it fired or ended */
    bool has_fired;
    bool was_restored; /* by a setWatches */
};

/* A new ACL has made the node readable again. */
enum { CHANGE_ADMITS = 0 };

struct change_seen {
    int64_t zxid;
    int type; /* an event type, or CHANGE_ADMITS */
    char path[32];
    bool is_hidden;        /* users may not read the node, so its event is withheld */
    bool is_parent_hidden; /* the same for a child watch of the parent */
};

/* When a session was last heard of: the begin of its newest request that was answered. */
struct session_seen {
    int64_t session_id;
    int64_t touched_us;
    int32_t timeout_ms;
    int32_t user;
};

enum { EPOCHS_MAX = 65536 };

struct truth {
    struct known_txn **txns; /* ascending by zxid */
    size_t txn_count;
    struct quorum_config *members; /* the last that are committed */
    int64_t *committed;            /* zxids, ascending */
    int64_t committed_count;
    int64_t acked_zxid;              /* the highest zxid of an answered write */
    int64_t leader_life[EPOCHS_MAX]; /* of the one that served in that epoch; 0: none yet */
    struct op *ops;
    int64_t answer_count;
    struct op *lost; /* never answered */
    int64_t lost_count;
    struct session_seen *sessions;
    int64_t session_count;
    struct watch_seen *watches;
    int64_t watch_count;
    struct change_seen *changes; /* of the replay */
    int64_t change_count;
    bool is_over; /* disks were emptied without care, so zxids may be reused: ledger.h takes over */
    bool is_restored;      /* all servers have begun anew with a backup, ... */
    int64_t restored_zxid; /* which ends here, */
    uint64_t restored_digest;
    int64_t newest_before; /* and this is the highest zxid that anybody can have seen until then */
    int64_t registers[REGISTERS]; /* what is in them at the beginning */
};

void truth_init(struct truth *t, int32_t voters, int32_t observers);
void truth_fini(struct truth *t);

/* Returns NULL if no server has logged zxid. */
struct known_txn *truth_find(const struct truth *t, int64_t zxid);
/* Is zxid, which is committed or about to be, part of the history that ends with end? */
bool truth_leads_to(const struct truth *t, int64_t zxid, int64_t end);
/* Have the disks of a quorum of the members zxid? (truth_members.c) */
bool truth_is_durable(const struct world *w, int64_t zxid);
/* n begins to lead, and its history is committed: with it the members that it has seen. */
void truth_follow_leader(struct world *w, const struct node *n);
/* At the end: the server knows and shows the last members. */
void truth_check_members(const struct world *w, const struct node *n);
/* k is committed: a quorum of the old and of the new members must have it, if it changes them. */
void truth_follow_members(struct world *w, const struct node *n, const struct known_txn *k);

/* ---- disks that an operator takes away (truth_disks.c) ---- */

/* The server is down. Can the ensemble bear the loss of its disk? votes: with the next one it votes at once. Then all
 * that could outvote the others must be in sync: whoever lacks something is no quorum together with it. Else it is
 * enough that nothing is on this disk alone, and that the others can elect. */
bool truth_can_spare(const struct world *w, const struct node *lost, bool votes);
/* The server is down, and nothing beyond newest_zxid had been proposed before. May it vote with an old image, whose
 * members have this version? The others have committed something since then: a quorum without it has everything. */
bool truth_can_go_back(const struct world *w, const struct node *n, int64_t newest_zxid,
                       int64_t members_version);
/* The highest zxid that anybody has proposed. */
int64_t truth_newest(const struct truth *t);
/* Both are down. Nobody can tell one voter from the other by its disk. */
bool truth_can_swap(const struct world *w, const struct node *a, const struct node *b);
/* A leader says that n has less than it had acked: only another disk explains that (D6). */
void truth_told_gone_back(struct world *w, struct node *n);

/* All servers are stopped, and get the tree of a backup, which ends at zxid (truth_restore.c). What users were told so far
 * is checked; their sessions are over, and a new history begins behind the old one's. */
void truth_begin_anew(struct world *w, int64_t zxid, struct data_tree *tree);

/* Checks what users were told so far, and stops following the history (is_over). */
void truth_end_history(struct world *w);

/* The node keeps its log up to shared_zxid beside a leader's tree of zxid (S15). */
void truth_shared(const struct world *w, const struct node *n, int64_t shared_zxid, int64_t zxid);
/* The node hands this txn to its log. */
void truth_proposed(struct world *w, struct node *n, int64_t zxid, const void *entry, size_t len);
/* The node takes zxid for the next txn behind last in its log (S8). */
void truth_neighbours(const struct world *w, const struct node *n, int64_t last, int64_t zxid);
/* The log of the node is durable up to here, or its disk was read or replaced and ends here. */
void truth_durable(struct world *w, struct node *n, int64_t zxid);
/* A step of this node is over. */
void truth_check_node(struct world *w, struct node *n);
/* A user got this answer; takes op->answer. */
void truth_answered(struct world *w, struct op *op);
/* The connection broke before the answer came. */
void truth_lost(struct world *w, const struct op *op);
void truth_watch_over(struct world *w, const struct watch_seen *seen);
/* NULL: no user has got an answer in it. */
struct session_seen *truth_session(const struct truth *t, int64_t session_id);
/* A request of the user's session that began then was answered. */
void truth_touched(struct world *w, const struct user *u, int64_t began_us);
/* A user was told that its session is over: is it? (W4) */
void truth_expired(struct world *w, int64_t session_id);

/* All serve, have everything that was committed, and know who the members are. */
bool truth_servers_agree(const struct world *w);
void truth_check_end(struct world *w);

#endif
