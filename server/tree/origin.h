/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_ORIGIN_H
#define SERVER_TREE_ORIGIN_H

/* The origin of a database: the first txn that created children of the root. core/identity.h makes an id of it. Pure. */
#include "common/proto/wire.h"

struct origin {
    int64_t zxid;  /* 0: unknown, or there is none yet */
    uint64_t hash; /* the sum over the znodes that this txn created */
};

/* Adds a child of the root, which was created at that zxid and time. */
void origin_add(struct origin *o, int64_t zxid, int64_t time_ms, struct slice name);

#endif
