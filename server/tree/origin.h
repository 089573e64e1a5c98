/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_ORIGIN_H
#define SERVER_TREE_ORIGIN_H

/* The origin of a database is the first transaction that created children of the root znode.
 * core/identity.h derives an id for the database from it. This module performs no I/O. */
#include "common/proto/wire.h"

struct origin {
    int64_t zxid;  /* the transaction's zxid; 0 if it is unknown or has not happened yet */
    uint64_t hash; /* the sum of the hashes of the root's children that the transaction created */
};

/* Adds a child of the root znode to the origin's hash. zxid and time_ms say when the child was
 * created. */
void origin_add(struct origin *o, int64_t zxid, int64_t time_ms, struct slice name);

#endif
