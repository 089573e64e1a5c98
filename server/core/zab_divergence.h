/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_ZAB_DIVERGENCE_H
#define SERVER_CORE_ZAB_DIVERGENCE_H

/*
 * Decides how a server treats another server when their histories have diverged (ZAB-24,
 * core/divergence.h). zab.c and the leader and learner code use this module, which does no I/O.
 *
 * The two servers exchange reports in their election notifications. A report says whether its
 * sender has a client's write after the point of divergence. There are three reactions.
 *
 * A server with such a write "refuses": it neither adopts the other side's member list nor follows
 * the other side's leader (F14).
 *
 * A server without such a write "yields": it adopts the other side's member list, if that list is
 * from a later epoch than its own. It then requests a snapshot if its history goes beyond the point
 * of divergence.
 *
 * If that list is not from a later epoch, the leader of the prevailing side "overtakes": it gives
 * the list a later version in a new epoch, so that the other side can adopt it (F15).
 *
 * As a result, the versions of member lists and the epochs only increase, and a server's history is
 * only ever replaced by a leader's history.
 */
#include "common/proto/notification.h"
#include "server/core/divergence.h"
#include "server/core/quorum.h"

struct zab;

/* The inputs on which the result of divergence_has_writes depends, for use as a cache key. */
struct divergence_search {
    struct divergence_point point;
    int64_t logged_zxid, applied_zxid;
    uint64_t digest;
    /* A value of enum divergence_locks. The field has 64 bits so that the struct has no padding,
     * because the struct is compared with memcmp. */
    int64_t locks;
};

/* What this server knows about servers whose history has diverged from its own. */
struct divergence_watch {
    /* The last server that this server could not join, or did not admit, because their histories
     * have diverged. */
    int64_t rival_sid;
    struct divergence_point point; /* the point at which the two histories diverged */
    /* When this server and a server with a diverged history began to refuse each other. */
    int64_t refused_since_ms;
    /* The last time that this server and a server with a diverged history refused each other, or 0
     * if there is no such conflict. */
    int64_t refused_last_ms;
    /* Until this time, this server does not elect a leader, because a server with a diverged
     * history is leading and both histories have client writes. */
    int64_t no_election_until_ms;
    /* The last search found a client write after the point where the histories diverged. This
     * server reuses that result until this time, instead of searching again. */
    int64_t written_until_ms;
    /* Until this time, zab_divergence_is_refusing returns true because this server has rejected a
     * server with an unrelated database. */
    int64_t unrelated_until_ms;
    /* The members that have reported, in this election, that they have no client write after the
     * point where the histories diverged. The zxid of that point is stored for each member. */
    struct quorum witnesses;
    /* The earliest time at which each server may be queried again, indexed by its sid modulo the
     * size of the array. */
    int64_t next_query_ms[QUORUM_SERVERS_MAX];
    struct divergence_search
        clean_search; /* the inputs of the last search that found no client write */
};

enum divergence_outcome {
    DIVERGENCE_VOTE_COUNTS, /* the caller handles the notification normally */
    DIVERGENCE_VOTE_IGNORED,
    /* This server is in an election, and its member list or its vote has changed. */
    DIVERGENCE_ELECT_AGAIN,
};

enum divergence_outcome zab_divergence_on_vote(struct zab *z, int64_t from,
                                               const struct notification *n);
/* Checks the leader's LEADERINFO for a diverged history. Returns false if following this leader
 * would lose a client's write, in which case this server has gone back to the election. */
bool zab_divergence_admit_leader(struct zab *z, struct slice leaderinfo);
/* Appends lines of text that describe this leader's history to a LEADERINFO packet. The learner
 * checks them with zab_divergence_admit_leader. */
void zab_divergence_print_leaderinfo(const struct zab *z, struct buf *out);
/* Appends lines of text to an election notification, to announce that this server's history has
 * diverged. Appends nothing if this server has no divergence to announce. */
void zab_divergence_print_vote(const struct zab *z, struct buf *out);

/* Sends a query to the server with which this server has recently been in conflict over diverged
 * histories, if there is one. The reply says whether that server still has client writes of its
 * own. A serving leader calls this function periodically. */
void zab_divergence_ask_again(struct zab *z);
/* Updates the record of diverged histories once a quorum has this leader's history. */
void zab_divergence_on_established(struct zab *z);
/* Updates the record of diverged histories once a leader's snapshot has durably replaced this
 * server's history. */
void zab_divergence_on_replaced(struct zab *z);
/* Records that this server has rejected a server with an unrelated database (I3). The two servers'
 * histories have no txn in common. */
void zab_divergence_on_unrelated(struct zab *z);

/* Returns true if this server is in a lasting conflict with a server whose history has diverged. A
 * conflict counts as lasting once it has gone on for longer than an automatic resolution would
 * take. Also returns true if this server has recently rejected a server with an unrelated
 * database. */
bool zab_divergence_is_refusing(const struct zab *z, int64_t now_ms);

#endif
