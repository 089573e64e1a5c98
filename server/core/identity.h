/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_IDENTITY_H
#define SERVER_CORE_IDENTITY_H

/*
 * Database identity (ZAB-23): whether the histories of two servers have a common origin. Epochs and zxids are
 * comparable only if they do.
 *
 * The database id is a hash of the name, zxid and time of the first znode that was created below the root. It is a
 * function of the committed history, so replicas agree on it without a protocol. It is stored in the snapshot header.
 * An unknown id conflicts with nothing. Pure.
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "server/core/history.h"
#include "server/tree/data_tree.h"

enum identity_content {
    IDENTITY_UNUSED, /* nothing but sessions was ever stored */
    IDENTITY_EMPTY,  /* all users' znodes were deleted */
    IDENTITY_DATA,
};

/* What a server announces about its database. All zero: it announces nothing. */
struct identity {
    int64_t id; /* 0: unknown */
    enum identity_content content;
    int64_t zxid; /* the last one logged, or the start of currentEpoch if that is later */
};

enum identity_verdict {
    IDENTITY_ACCEPT,   /* the histories are related, or may be */
    IDENTITY_YIELD,    /* unrelated: discard the own history, which has no users' znodes */
    IDENTITY_PREVAIL,  /* unrelated: the other server has no users' znodes */
    IDENTITY_CONFLICT, /* unrelated, and both have data */
};

/* Returns the id of a tree that holds only committed txns; 0 if it has no znode, or a child of the root was deleted,
 * which may have been the first. O(1) in these cases. */
int64_t identity_derive(const struct data_tree *t);
/* Returns an id from the oldest child of the root that still exists, or 0. Only for a database without replicas. */
int64_t identity_assign(const struct data_tree *t);

/* Describes the tree together with the txns that are logged and not applied yet. */
struct identity identity_of(const struct data_tree *t, const struct history *h,
                            int64_t current_epoch);
/* Decides what a server does about another one; other_leads: it is about to synchronise with it. */
enum identity_verdict identity_compare(const struct identity *own, const struct identity *other,
                                       bool other_leads);

/* Appends a comment line, "\n#database=1,ID,CONTENT,ZXID", unless it could not affect any verdict. */
void identity_print(const struct identity *identity, struct buf *out);
/* Finds that line in text. All zero if it is missing, malformed or of another version. */
struct identity identity_parse(struct slice text);

#endif
