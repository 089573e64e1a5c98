/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_ZNODE_H
#define SERVER_TREE_ZNODE_H

/*
 * One node of the tree, and the arithmetic of its Stat (client-protocol 7). Everybody may read the
 * fields; only data_tree.c changes them.
 *
 *      parent <---- first_child ----> next_sibling ----> ... ----> NULL
 *                   prev_sibling of the first child is the last one, so that appending is O(1)
 *
 * A node keeps its name, not its path, and its data in the same piece of memory if that is short: 1,000,000
 * nodes of 100 bytes must fit into 300 bytes each. What only some have, stands before it.
 *
 *      [ by_owner ]  struct znode  name  data, or the address of longer data
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/htable.h"
#include "common/list.h"
#include "common/proto/records.h"

struct znode {
    struct hlink by_path; /* hash of the whole path */
    struct znode *parent; /* NULL for the root */
    struct znode *first_child;
    struct znode *next_sibling;
    struct znode *prev_sibling;
    struct persisted_stat stat;
    int64_t acl_id;
    int32_t data_len;      /* -1: null, which is not the same as empty */
    int32_t num_children;
    int32_t num_descendants;
    uint32_t body_crc;     /* CRC-32 of path and data: the start of the node's digest */
    uint32_t image_mark;   /* the last image that holds this node, see image.h */
    int32_t name_len;
    bool undigested;       /* below /zookeeper: not part of the tree digest */
    uint8_t room;          /* bytes behind the name; longer data has memory of its own */
    char name[];           /* not terminated; empty for the root */
};

/* An ephemeral, a container or a TTL node. */
struct owned_znode {
    struct list by_owner; /* among the ephemerals of one session, or containers and TTL nodes */
    struct znode node;
};

/* Returns what stands around an ephemeral, a container or a TTL node. */
static inline struct owned_znode *owned_znode_of(struct znode *n)
{
    return list_entry(n, struct owned_znode, node);
}

/* Who a stored ephemeralOwner belongs to. */
enum znode_kind { ZNODE_PERSISTENT, ZNODE_EPHEMERAL, ZNODE_CONTAINER, ZNODE_TTL };

/* Returns the kind that a stored ephemeralOwner stands for, whatever extendedTypesEnabled says. A TTL is ff0000 and 40
 * bits. A session id of server 255 also begins with ff, but has a time in the next 16 bits. */
enum znode_kind znode_kind(int64_t ephemeral_owner);

#define EPHEMERAL_OWNER_CONTAINER INT64_MIN
#define TTL_MS_MAX 0xffffffffff
/* Returns the stored ephemeralOwner of a TTL node. ttl_ms is 1 to TTL_MS_MAX. */
int64_t ephemeral_owner_of_ttl(int64_t ttl_ms);
/* Returns the TTL in ms that such an owner stands for. */
int64_t ephemeral_owner_ttl(int64_t ephemeral_owner);

/* Returns the Stat that a client is shown: cversion is 2 * stored - children, and the marks of containers and TTLs are
 * hidden. */
struct znode_stat znode_stat_derive(const struct persisted_stat *p, int32_t data_len,
                                    int32_t num_children);

static inline struct slice znode_name(const struct znode *n)
{
    return (struct slice){ (const uint8_t *)n->name, n->name_len };
}

/* Returns the node after n in a pre-order walk of the subtree at top; NULL at its end. */
static inline const struct znode *znode_next_below(const struct znode *top, const struct znode *n)
{
    if (n->first_child) {
        return n->first_child;
    }
    while (n != top && !n->next_sibling) {
        n = n->parent;
    }
    return n == top ? NULL : n->next_sibling;
}

/* Returns a node that is linked nowhere yet. */
struct znode *znode_new(struct slice name, struct slice data, const struct persisted_stat *stat);
void znode_free(struct znode *n);

/* Returns the node's data, which are valid until they are set again. */
struct slice znode_data(const struct znode *n);
/* Copies data, which must not be the node's own. */
void znode_set_data(struct znode *n, struct slice data);

/* Returns the CRC-32 of path and data. The node's digest continues it over the stored stat. */
uint32_t znode_body_crc(struct slice path, struct slice data);
/* Returns a node's share of the tree's digest (quorum-protocol 6). */
uint64_t znode_digest(uint32_t body_crc, const struct persisted_stat *p);

/* Appends the full path; the root's is "". */
void znode_append_path(const struct znode *n, struct buf *out);

#endif
