/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_SUBTREE_COPY_H
#define SERVER_ADMIN_SUBTREE_COPY_H

/*
 * The status page's export. The loop copies a subtree in one step, so the export is a point-in-time image and must be small.
 * The admin thread sorts the copy and formats it as `zkcli export` does. No I/O.
 */
#include "server/tree/data_tree.h"

enum { SUBTREE_COPY_ZNODES_MAX = 10000, SUBTREE_COPY_BYTES_MAX = 4 << 20 };

struct subtree_copy {
    bool is_taken;
    bool is_too_large;
    struct buf records; /* path and is_readable; if it is, data, ACL and sequence counter */
    int32_t record_count;
    int32_t ephemeral_count;  /* left out */
    int32_t quota_count;      /* of the copied znodes; left out */
    int32_t unreadable_count; /* among the records */
};

/* Accepts NULL. */
void subtree_copy_free(struct subtree_copy *copy);

/* Copies what a client with these ids would read. */
void subtree_copy_take(struct subtree_copy *copy, const struct data_tree *tree,
                       const struct znode *root, struct acl_rules rules, struct vec ids);

/* Appends the export. Returns the number of znodes whose ACL it does not have exactly. */
int32_t subtree_copy_print(const struct subtree_copy *copy, struct slice root, struct buf *out);

#endif
