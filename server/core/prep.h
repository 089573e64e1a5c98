/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_PREP_H
#define SERVER_CORE_PREP_H

/*
 * Request -> txn, on the leader only (W2): path, ACL, version and session are checked against the tree
 * and the pending changes (overlay.h), in ZooKeeper's order (client-protocol 6). Every request takes a
 * zxid: one that fails becomes an ErrorTxn, which is logged and replicated like any other.
 *
 * Prep also follows the tree digest, so that each txn carries the digest of the tree after it.
 * Thread: the core's. Pure.
 */
#include "server/core/ensemble.h"
#include "server/core/overlay.h"
#include "server/core/request.h"
#include "server/core/session.h"

/* So many sessions may end, or be called unknown, while a request in the name of one of them is still on
 * its way to the leader. */
enum { PREP_SESSIONS_MAX = 4096 };

/* The last ones; a ring. */
struct prep_sessions {
    int64_t ids[PREP_SESSIONS_MAX];
    int32_t next;
};

/* What a reconfig is checked against. */
struct prep_ensemble {
    const struct ensemble *ensemble; /* borrowed; it lives as long as the prep */
    bool is_enabled;                 /* reconfigEnabled */
    int32_t voters_min;              /* 2, or 1 with standaloneEnabled=false */
    /* Are enough of the voters of c up to date to make a quorum of it? */
    bool (*is_synced)(const void *arg, const struct quorum_config *c);
    /* Can everybody who gets the txn read the lines of c? */
    bool (*is_readable)(const void *arg, const struct quorum_config *c);
    const void *arg;
};

struct prep {
    const struct data_tree *tree;   /* not owned */
    struct session_table *sessions; /* not owned; closing is set here (W1) */
    const struct session_table *locals; /* not owned; NULL: there are no local sessions */
    int64_t self_sid;
    struct prep_sessions ended; /* their ids look like those of other servers' local sessions */
    struct prep_sessions *denied; /* not owned */
    struct overlay overlay;
    uint64_t digest;  /* of the tree once everything prepared is applied */
    struct acl_rules acl_rules;
    bool with_digest; /* digest.enabled */
    bool enforce_quota;
    struct acl_schemes acl_schemes;
    size_t entry_bytes_max; /* what every peer can read (L11) */
    int64_t never_used_ms_max; /* of a container that had no child yet; 0: for ever */
    struct prep_ensemble members;
    struct quorum_config *proposed; /* by the last request; NULL: it was no reconfig. Owned */
    struct buf acl_scratch; /* the fixed-up list of the op at hand */
    struct buf path_scratch;
    struct buf multi_scratch;
    struct buf body_scratch;
};

struct prep_config {
    struct acl_rules acl_rules;
    bool with_digest;
    bool enforce_quota;
    size_t entry_bytes_max;
    int64_t never_used_ms_max;
    const struct session_table *locals; /* this server's; NULL: localSessionsEnabled is off */
    int64_t self_sid;
    struct acl_schemes acl_schemes;
    struct prep_sessions *denied; /* outlives the prep: the next leader has to know them, too */
};

/* Remembers the session in place of the oldest one. */
void prep_sessions_add(struct prep_sessions *s, int64_t session_id);

void prep_init(struct prep *p, const struct prep_config *config,
               const struct prep_ensemble *members, const struct data_tree *tree,
               struct session_table *sessions);
void prep_fini(struct prep *p);

/* Appends the encoded txn for the request to entry, also if it fails. zxid is the next one. */
enum zk_err prep_request(struct prep *p, const struct request *req, int64_t zxid,
                         struct buf *entry);

/* Takes in that somebody was told that there is no such session. It may be another server's local one, about to become
 * the ensemble's: now it never will (W4). */
void prep_deny_session(struct prep *p, int64_t session_id);

/* Takes in that the txns up to zxid are in the tree. */
void prep_applied(struct prep *p, int64_t zxid);

#endif
