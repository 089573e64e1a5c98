/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_ZAB_RIVAL_H
#define SERVER_CORE_ZAB_RIVAL_H

/*
 * Compares this server's history of transactions with that of another server, the rival (ZAB-24).
 * It finds out whether and where the two histories have diverged, and whether this server has a
 * client's write after that point. The module is private to zab_divergence.c, which decides how the
 * server reacts. It does no I/O.
 */
#include "server/core/divergence.h"

struct quorum_config;
struct zab;

/* The comment line in which a server announces the digest of its tree. */
#define RIVAL_TREE_KEY "\n#tree=1,"

/* These values are sent to other servers, so they must not change. */
enum report_kind { REPORT_NONE, REPORT_QUERY, REPORT_REPLY };

struct report {
    enum report_kind kind;
    bool has_writes;
    /* The sender adopts a member list only if the list is from a later epoch than this. */
    int64_t epoch;
    /* The sender has every committed txn up to this zxid (see divergence_find_complete). */
    int64_t complete_zxid;
};

/* A server whose history may have diverged from this server's. It is either the sender of an
 * election notification or the elected leader. */
struct rival {
    int64_t sid;
    struct slice text; /* the text of the server's message, including the comment lines */
    struct divergence divergence;
    struct report report;
    /* Borrowed. The active member list in the other server's notification, or this server's own
     * list if there is no notification. */
    struct quorum_config *list;
    struct divergence_point point; /* the point after which the two histories can differ */
};

/* Returns true if the record says that the server sid left its quorum, and is now the only voter of
 * its own member list. */
bool divergence_is_lone_voter(const struct divergence *f, int64_t sid);
/* Returns true if this server left its quorum, and is now the only voter of its own member list. */
bool zab_is_lone(const struct zab *z);
/* Returns true if this server has run standalone, has had no leader since, and has not given up the
 * history from that time. */
bool zab_was_standalone(const struct zab *z);
/* Returns this server's current epoch, or the epoch of its latest member list if that is higher. */
int64_t zab_own_epoch(const struct zab *z);
/* Returns how long a silent server still counts as being in contact. The timeout includes
 * ELECTION_RESEND_MAX_MS, because a server in an election can be silent for that long. */
int64_t zab_contact_timeout_ms(const struct zab *z);

/* Returns true if the divergence that the other server r announces separates its history from this
 * server's. A server without a recorded member list was not a member of the ensemble that r left,
 * and its data may have been copied from r's side. */
bool rival_has_left_us(const struct zab *z, const struct rival *r);
/* Sets r->point to the point where the histories of this server and the server r diverged. Returns
 * false if the histories have not diverged. */
bool rival_find_point(const struct zab *z, struct rival *r);
/* Returns true if this server must protect a client's write that it has logged after r->point, and
 * that the server r therefore lacks. A positive result stays valid for zab_contact_timeout_ms. */
bool rival_lacks_writes(struct zab *z, const struct rival *r);

#endif
