/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_SUBTREE_COPY_H
#define SERVER_ADMIN_SUBTREE_COPY_H

/*
 * Exports a subtree for the server's status page. The event loop copies the whole subtree without
 * interruption, so the export shows a single point in time, and the subtree must be small. The
 * admin thread then sorts the copy and formats it as `zkcli export` does. This module does no I/O.
 */
#include "server/tree/data_tree.h"

enum { SUBTREE_COPY_ZNODES_MAX = 10000, SUBTREE_COPY_BYTES_MAX = 4 << 20 };

struct subtree_copy {
    bool is_taken;
    bool is_too_large;
    /* The encoded znodes. Each record has the path and the flag is_readable. The record of a
     * readable znode also has its data, its ACL and its sequence counter. */
    struct buf records;
    int32_t record_count;
    int32_t ephemeral_count; /* the number of ephemeral znodes, which the export omits */
    int32_t quota_count;     /* the number of copied znodes with a quota; the export omits quotas */
    int32_t unreadable_count; /* the number of records whose znode the client may not read */
};

/* Frees the copy. Does nothing if copy is NULL. */
void subtree_copy_free(struct subtree_copy *copy);

/* Copies the subtree at root. Data and children are copied only from the znodes that a client with
 * the authenticated identities `ids` may read. */
void subtree_copy_take(struct subtree_copy *copy, const struct data_tree *tree,
                       const struct znode *root, struct acl_rules rules, struct vec ids);

/* Appends the copied subtree to out, in the export format. Returns the number of readable znodes
 * whose ACL the export cannot reproduce exactly. */
int32_t subtree_copy_print(const struct subtree_copy *copy, struct slice root, struct buf *out);

#endif
