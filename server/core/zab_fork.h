/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_ZAB_FORK_H
#define SERVER_CORE_ZAB_FORK_H

/*
 * What a server does about a server on the other side of a fork (ZAB-24, core/fork.h). For zab.c and the roles. Pure.
 *
 * The two exchange reports in their notifications, which say whether each has a client's write after the fork point.
 *
 *      refuse     A server with such a write neither adopts the other side's list nor follows its leader (F14).
 *      yield      A server without one adopts that list, if the list is later than its own epoch. It then asks for a snapshot.
 *      overtake   If the list is not later, its leader gives it a later version, in a new epoch (F15).
 *
 * So lists and epochs only ascend, and a history is replaced only by a leader's.
 */
#include "common/proto/notification.h"
#include "server/core/fork.h"
#include "server/core/quorum.h"

struct zab;

/* What the result of fork_has_writes depends on. */
struct fork_search {
    struct fork_point point;
    int64_t logged_zxid, applied_zxid;
    uint64_t digest;
    int64_t locks; /* enum fork_locks; this width leaves no padding for memcmp */
};

/* What a server knows of the other side. */
struct fork_watch {
    int64_t rival_sid;            /* the last server that refused this one, or was refused */
    struct fork_point point;      /* between the two */
    int64_t refused_since_ms;     /* when the refusals began */
    int64_t refused_last_ms;      /* 0: there is no refusal */
    int64_t no_election_until_ms; /* the other side serves, and has writes too */
    int64_t written_until_ms;     /* until then a write after point needs no new search */
    int64_t unrelated_until_ms;   /* a server with another database was refused lately */
    struct quorum witnesses;      /* heard in this election, each with its fork point */
    int64_t next_query_ms[QUORUM_SERVERS_MAX]; /* by sid, modulo the size */
    struct fork_search clean_search;           /* the last that found no write */
};

enum fork_outcome {
    FORK_VOTE_COUNTS, /* the caller treats the notification like any other */
    FORK_VOTE_IGNORED,
    FORK_ELECT_AGAIN, /* this server is looking, and its list or its vote has changed */
};

enum fork_outcome zab_fork_on_vote(struct zab *z, int64_t from, const struct notification *n);
/* Returns false if following this leader would lose a write. The server is then looking. */
bool zab_fork_admit_leader(struct zab *z, struct slice leaderinfo);
/* Appends the lines that LEADERINFO has for zab_fork_admit_leader. */
void zab_fork_print_leaderinfo(const struct zab *z, struct buf *out);
/* Appends the lines of a notification. There are none without a fork. */
void zab_fork_print_vote(const struct zab *z, struct buf *out);

/* For a serving leader: asks the refused server for a new report. */
void zab_fork_ask_again(struct zab *z);
/* A quorum has this leader's history. */
void zab_fork_on_established(struct zab *z);
/* A leader's snapshot has durably replaced this server's history. */
void zab_fork_on_replaced(struct zab *z);
/* This server refuses one with another database (I3): the two histories differ from their start. */
void zab_fork_on_unrelated(struct zab *z);

/* Whether this server and one of the other side refuse each other, and have done so for longer than an overtaking takes. */
bool zab_fork_is_refusing(const struct zab *z, int64_t now_ms);

#endif
