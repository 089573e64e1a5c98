/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_ZNODE_SEARCH_H
#define SERVER_ADMIN_ZNODE_SEARCH_H

/*
 * Finds the znodes below a root whose names contain a given text, ignoring the case of ASCII
 * letters. The search finds only the names that the client would see in a recursive listing of the
 * root. It runs in short steps, and the tree may change between the steps. Each step must run on
 * the thread that owns the tree. This module does no I/O.
 */
#include "server/tree/data_tree.h"

enum { ZNODE_SEARCH_PATHS = 200 };

struct znode_search {
    struct buf text; /* the text to search for, in lower case */
    int64_t match_count;
    char *paths[ZNODE_SEARCH_PATHS]; /* owned; the matching paths that sort first in byte order */
    int path_count;
    struct htable_walk walk;
    struct buf scratch;
};

struct znode_search *znode_search_new(const char *text);
/* Frees the search and its results. Does nothing if s is NULL. */
void znode_search_free(struct znode_search *s);

/* Searches the next part of the tree, with the permissions of a client that has the authenticated
 * identities `ids`. Returns true if the search is not finished yet. */
bool znode_search_step(struct znode_search *s, const struct data_tree *tree,
                       const struct znode *root, struct acl_rules rules, struct vec ids);

#endif
