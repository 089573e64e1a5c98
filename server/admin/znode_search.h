/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_ZNODE_SEARCH_H
#define SERVER_ADMIN_ZNODE_SEARCH_H

/*
 * Finds the znodes below a root whose name contains a text, ignoring the case of ASCII letters. It finds the names that a
 * client would see by listing recursively from the root. The search runs in slices, and the tree may change between them.
 * No I/O; a slice runs on the thread that owns the tree.
 */
#include "server/tree/data_tree.h"

enum { ZNODE_SEARCH_PATHS = 200 };

struct znode_search {
    struct buf text; /* in lower case */
    int64_t match_count;
    char *paths[ZNODE_SEARCH_PATHS]; /* owned; the first matches in byte order */
    int path_count;
    struct htable_walk walk;
    struct buf scratch;
};

struct znode_search *znode_search_new(const char *text);
/* Accepts NULL. */
void znode_search_free(struct znode_search *s);

/* Searches one slice of the tree, for a client with these ids. True: there is more. */
bool znode_search_step(struct znode_search *s, const struct data_tree *tree,
                       const struct znode *root, struct acl_rules rules, struct vec ids);

#endif
