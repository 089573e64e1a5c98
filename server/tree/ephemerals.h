/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_EPHEMERALS_H
#define SERVER_TREE_EPHEMERALS_H

/* Which ephemeral nodes belong to which session. Part of the data tree. Pure. */
#include "common/list.h"
#include "server/tree/data_tree.h"

struct ephemeral_owner {
    struct hlink by_session;
    int64_t session_id;
    struct list nodes; /* struct owned_znode.by_owner, in order of creation */
};

/* Adds a new ephemeral to those of its session. */
void ephemerals_add(struct data_tree *t, struct znode *n);
/* Takes it out of them. */
void ephemerals_remove(struct data_tree *t, struct znode *n);
/* Returns what the session owns, or NULL if that is nothing. */
struct ephemeral_owner *ephemerals_find(const struct data_tree *t, int64_t session_id);
/* Appends the id of each session that owns an ephemeral, as an int64_t, in no order. */
void ephemerals_append_owners(const struct data_tree *t, struct buf *ids);
/* Forgets all owners. */
void ephemerals_clear(struct data_tree *t);

#endif
