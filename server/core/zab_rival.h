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

/* The start of the line in which a server announces the digest of its tree to other servers. */
#define RIVAL_TREE_KEY "\n#tree=1,"

/* These values are sent to other servers, so they must not change. */
enum report_kind { REPORT_NONE, REPORT_QUERY, REPORT_REPLY };

struct report {
    enum report_kind kind;
    bool has_writes;
    /* The sender of the report adopts another member list only if that list is from a later epoch
     * than this one. */
    int64_t epoch;
    /* The sender has every committed txn up to this zxid (see divergence_find_complete). */
    int64_t complete_zxid;
};

/* A server whose history may have diverged from this server's. It is either the sender of an
 * election notification or the elected leader. */
struct rival {
    int64_t sid;
    /* The configuration text in the server's message, including any "#key=..." lines. */
    struct slice text;
    struct divergence divergence;
    struct report report;
    /* A borrowed pointer to the active member list from the other server's notification. If there
     * is no notification, it points to this server's own list. */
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

/* Returns true if the server r announces a history that has diverged from this server's, because a
 * member left this server's ensemble to serve alone. A server without a recorded member list was
 * not part of that ensemble, and its data may even have been copied from r. */
bool rival_has_left_us(const struct zab *z, const struct rival *r);
/* Sets r->point to the point where the histories of this server and the server r diverged. Returns
 * false if the histories have not diverged. */
bool rival_find_point(const struct zab *z, struct rival *r);
/* Returns true if this server has a client's write that the server r lacks and that must not be
 * lost. Only writes after r->point, where the two histories diverged, count. A positive result is
 * cached for zab_contact_timeout_ms. */
bool rival_lacks_writes(struct zab *z, const struct rival *r);

#endif
