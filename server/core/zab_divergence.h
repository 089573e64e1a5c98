/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_ZAB_DIVERGENCE_H
#define SERVER_CORE_ZAB_DIVERGENCE_H

/*
 * Decides how a server treats another server when their histories have diverged (ZAB-24,
 * core/divergence.h). zab.c and the leader and learner code use this module, which does no I/O.
 *
 * The two servers exchange reports in their election notifications. A report says whether its
 * sender has a client's write after the point of divergence. There are three reactions:
 *
 *   refuse     A server with such a write neither adopts the other side's member list nor follows
 *              the other side's leader (F14).
 *   yield      A server without such a write adopts the other side's member list, if that list is
 *              from a later epoch than its own. It then requests a snapshot if its history goes
 *              beyond the point of divergence.
 *   overtake   If that list is not from a later epoch, the leader of the prevailing side gives the
 *              list a later version, in a new epoch (F15).
 *
 * As a result, list versions and epochs only increase, and a server's history is only ever replaced
 * by a leader's history.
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
    /* An enum divergence_locks, stored in 64 bits so that the struct has no padding for memcmp to
     * compare. */
    int64_t locks;
};

/* What this server knows about servers whose history has diverged from its own. */
struct divergence_watch {
    int64_t rival_sid; /* the last server that refused this server, or that this server refused */
    struct divergence_point point; /* the point at which the two histories diverged */
    int64_t refused_since_ms;      /* when the current series of refusals began */
    /* The time of the latest refusal, or 0 if no server is being refused. */
    int64_t refused_last_ms;
    /* Until this time, this server does not elect a leader, because a server with a diverged
     * history is leading and both histories have client writes. */
    int64_t no_election_until_ms;
    /* Until this time, this server relies on its last search, which found a client write after the
     * histories diverged. */
    int64_t written_until_ms;
    /* Until this time, this server counts as refusing a server that has an unrelated database. */
    int64_t unrelated_until_ms;
    /* The members that have reported in this election that they had no client write after the
     * histories diverged, each with the zxid of its point of divergence. */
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
/* Appends the comment lines that a learner's zab_divergence_admit_leader reads from LEADERINFO. */
void zab_divergence_print_leaderinfo(const struct zab *z, struct buf *out);
/* Appends the comment lines that announce a diverged history in an election notification. Appends
 * nothing if this server has no divergence to announce. */
void zab_divergence_print_vote(const struct zab *z, struct buf *out);

/* If this server has recently refused a server with a diverged history, or was refused by it,
 * requests a new report from that server. A serving leader calls this periodically. */
void zab_divergence_ask_again(struct zab *z);
/* Updates the record of diverged histories once a quorum has this leader's history. */
void zab_divergence_on_established(struct zab *z);
/* Updates the record of diverged histories once a leader's snapshot has durably replaced this
 * server's history. */
void zab_divergence_on_replaced(struct zab *z);
/* Records that this server has refused a server with an unrelated database (I3), whose history
 * differs from this server's from the start. */
void zab_divergence_on_unrelated(struct zab *z);

/* Returns true if this server and a server with a diverged history have been refusing each other
 * for longer than it takes to resolve the divergence automatically. Also returns true if this
 * server has recently refused a server with an unrelated database. */
bool zab_divergence_is_refusing(const struct zab *z, int64_t now_ms);

#endif
