/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_SNAPSHOT_NODES_H
#define SERVER_COMMANDS_SNAPSHOT_NODES_H

/*
 * The znodes of a snapshot file as one array, in the order in which a person reads a tree: each parent
 * before its children, siblings by name.
 *
 *      0 ""    1 /app    2 /app/a    3 /app/b    4 /zookeeper ...
 *
 * For tools that print; a server loads its tree with snapshot_tree.h.
 */
#include <stdbool.h>
#include <stdint.h>

#include "server/store/session_map.h"
#include "server/store/snapshot_reader.h"

struct snapshot_node {
    char *path; /* owned; the root's is "" */
    struct persisted_stat stat;
    int32_t data_len; /* 0 also for null */
    uint8_t *data;    /* owned; NULL unless asked for */
    size_t parent;    /* index; the root's is 0 */
    int depth;        /* the root's is 0 */
    /* With this node itself: */
    int64_t subtree_bytes; /* of data */
    int64_t subtree_nodes;
};

struct snapshot_nodes {
    struct snapshot_node *nodes; /* owned */
    size_t count;
    int depth_count;                /* levels of the tree */
    struct saved_session *sessions; /* owned; by id */
    int64_t *ephemeral_counts;      /* owned; of each session */
    size_t session_count;
    int64_t zxid;     /* of the last txn in it, as the file, or its name, and the nodes tell */
    int64_t read_us;  /* it took to read the file ... */
    int64_t order_us; /* ... and to make a tree of it */
};

/*
 * Reads and checks the file. Its packing is known by its first bytes, so it may have any name. 0 or
 * -errno, after which there is nothing to free: *error is then a line for the user, to be freed.
 */
int snapshot_nodes_read(const struct fsops *fs, const char *path, bool with_data,
                        struct snapshot_nodes *out, char **error);
void snapshot_nodes_fini(struct snapshot_nodes *n);

/* The node of this path, "" and "/" being the root's; NULL if there is none. */
const struct snapshot_node *snapshot_nodes_find(const struct snapshot_nodes *n, const char *path);

/* The packing by the first bytes, and the zxid by the name; 0: it does not tell. dir and file->name are to be freed. 0 or
 * -errno. */
int snapshot_file_find(const struct fsops *fs, const char *path, char **dir,
                       struct version_file *file);

#endif
