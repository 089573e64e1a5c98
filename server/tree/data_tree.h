/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_DATA_TREE_H
#define SERVER_TREE_DATA_TREE_H

/*
 * The znode tree. data_tree_apply() is the only thing that changes it, in zxid order; equal inputs give
 * equal trees, byte for byte in the snapshot. Applying does not check permissions or versions: that was
 * the leader's prep (core/prep.h). It is idempotent, so that a log may be replayed over an Apache
 * snapshot that was taken while it was written (L6).
 *
 *      by_path: hash of full path -> znode      owners: session id -> its ephemerals
 *
 * Thread: the one that owns the server's core. Pure.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/htable.h"
#include "common/proto/txn.h"
#include "common/proto/zk_err.h"
#include "server/tree/acl.h"
#include "server/tree/digest_log.h"
#include "server/tree/origin.h"
#include "server/tree/znode.h"

struct tree_image;

/* One change of the tree, as whoever watches hears of it. All of it lives for the call. */
struct tree_change {
    enum watch_event_type type; /* created, deleted or data changed */
    int64_t zxid;               /* of the txn */
    struct slice path;          /* in client form */
    struct vec acl;             /* of the node; of a deleted one, what it had */
    struct vec parent_acl;      /* only of one that was created or deleted */
};

/* A znode has a new ACL. All of it lives for the call. */
struct acl_change {
    int64_t zxid;  /* of the txn */
    int64_t mzxid; /* of the znode */
    struct slice path;
    struct vec old_acl;
    struct vec acl;
};

/* A txn has left more below a path than its soft limit. All of it lives for the call. */
struct quota_excess {
    struct slice path; /* that has the quota */
    const char *what;  /* "count" or "bytes" */
    int64_t used;
    int64_t limit;
};

/* Told while a txn is applied, after the tree has changed; each may be NULL. */
struct tree_observer {
    void (*changed)(void *arg, const struct tree_change *change); /* in the order of its ops */
    void (*acl_changed)(void *arg, const struct acl_change *change);
    void (*over_quota)(void *arg, const struct quota_excess *excess);
    void *arg;
};

struct data_tree {
    struct htable by_path;
    struct htable owners;      /* struct ephemeral_owner, see ephemerals.h */
    struct list containers;    /* struct owned_znode.by_owner, see containers.h */
    struct znode *root;
    struct hlink *unfiled;     /* znodes of a snapshot that by_path does not have yet, the last one first */
    size_t unfiled_count;
    bool is_loading;           /* from data_tree_clear to data_tree_recovered */
    size_t ahead_bytes;        /* while it is: to come before the next xalloc_ahead */
    struct acl_table acls;
    int64_t last_zxid;         /* last txn applied as a whole (L7) */
    int64_t database_id;       /* see core/identity.h; 0: unknown */
    struct origin origin;      /* known if that txn was applied to this tree; it may be uncommitted */
    uint64_t digest;           /* sum of znode_digest over all digested nodes */
    struct digest_log digests; /* of before */
    int64_t data_size;         /* bytes of all paths and data */
    int64_t ephemerals_count;
    int64_t containers_count;  /* container and TTL nodes */
    int64_t ttl_created;       /* TTL nodes, by txns that were applied */
    int64_t ttl_deleted;
    int64_t quota_count;       /* zookeeper_limits nodes below /zookeeper/quota */
    bool extended_types;       /* extendedTypesEnabled: TTL nodes may be created, and expire */
    uint64_t hash_seed;
    struct tree_image *image;  /* one being written, or NULL; not owned */
    uint32_t image_mark;
    struct tree_observer observer;
    struct buf scratch; /* a path, for the length of a call */
};

struct data_tree_config {
    uint64_t hash_seed;
    bool extended_types;
};

/* Returns a tree that has only "/", "/zookeeper", "/zookeeper/quota" and "/zookeeper/config". */
struct data_tree *data_tree_new(const struct data_tree_config *config);
void data_tree_free(struct data_tree *t);

/* Returns the node at the path, or NULL. "" and "/" are the root. */
struct znode *data_tree_find(const struct data_tree *t, struct slice path);
/* Returns the number of nodes. */
static inline int64_t data_tree_count(const struct data_tree *t)
{
    return (int64_t)t->by_path.count;
}
/* Returns the node's Stat as clients see it. */
struct znode_stat data_tree_stat(const struct data_tree *t, const struct znode *n);
/* Returns the node's ACL. */
static inline struct vec data_tree_acl(const struct data_tree *t, const struct znode *n)
{
    return acl_table_get(&t->acls, n->acl_id);
}

/* Gives the node new data without a version, a zxid or a watch event. Only for the statistics of quotas
 * (client-protocol 13). */
void data_tree_replace_data(struct data_tree *t, struct znode *n, struct slice data);

/* Stores the text of the ensemble's configuration in /zookeeper/config, as each server does at its start without a txn
 * (client-protocol 13). zxid is that of the configuration. */
void data_tree_set_config(struct data_tree *t, struct slice text, int64_t zxid, int64_t wall_ms);

/* What one txn, or one op of a multi, did. */
struct txn_result {
    int32_t type;           /* the op; OP_ERROR in a failed multi */
    enum zk_err err;
    struct slice path;      /* of the txn */
    struct znode_stat stat; /* create2, createContainer, createTTL, setData, setACL */
};

/* Results of a multi are in subs; the array is reused from call to call. */
struct apply_result {
    struct txn_result top;
    struct txn_result *subs; /* owned by the result */
    int32_t sub_count;
    int32_t sub_cap;
};
void apply_result_fini(struct apply_result *r);

/* Applies one txn of any type. zxid must not be below last_zxid. result may be NULL. */
void data_tree_apply(struct data_tree *t, const struct txn *txn, struct apply_result *result);

/* ---- filling a tree from a snapshot ---- */

/* Forgets everything, the built-in nodes too: a snapshot brings its own. */
void data_tree_clear(struct data_tree *t);
/* Adds one list of the snapshot's ACL map, which comes before the nodes. False if the id is absurd or taken. */
bool data_tree_load_acl(struct data_tree *t, int64_t acl_id, struct vec acl);
/* Adds one node. The root ("") comes first, and every parent before its children. False if it has no parent. */
bool data_tree_load_node(struct data_tree *t, struct slice path, struct slice data, int64_t acl_id,
                         const struct persisted_stat *stat);
/* Ends the loading: adds the built-in nodes that are missing, drops unused ACLs and sets last_zxid. False if there is
 * no root, or two nodes have one path. */
bool data_tree_load_done(struct data_tree *t, int64_t last_zxid);
/* Recounts the statistics of quotas, once the snapshot is loaded and the log replayed. */
void data_tree_recovered(struct data_tree *t);

/* Deletes, without a txn, the ephemerals whose session is_alive denies. Only a leader or a server alone may do so.
 * Returns how many. */
int64_t data_tree_kill_orphans(struct data_tree *t, bool (*is_alive)(void *arg, int64_t session_id),
                               void *arg);

#endif
