/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_IDENTITY_H
#define SERVER_CORE_IDENTITY_H

/*
 * Database identity (ZAB-23): whether the histories of two servers have a common origin. Epochs and zxids are
 * comparable only if they do.
 *
 * A server has a database id once it knows that users' data were committed. It stores the id in the snapshot header.
 *
 *      full id      a hash of the origin (tree/origin.h). It is a function of the committed history, so replicas
 *                   agree on it without a protocol
 *      partial id   for a database whose origin is no longer known: the number of root changes that were committed
 *                   when the id was made. Replicas may differ in it
 *
 * Root changes are the creations and deletions of children of the root, plus one if anything but sessions was ever
 * stored. Their number never falls within a history. Pure.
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

/* What a leader announces in addition. It covers the whole log, committed or not. */
struct lineage {
    bool is_known;
    struct origin origin; /* zxid 0: unknown */
    int64_t root_changes;
};

enum identity_verdict {
    IDENTITY_ACCEPT,   /* the histories are related, or may be */
    IDENTITY_BEHIND,   /* likewise, but the own one lacks committed data and must not lead */
    IDENTITY_YIELD,    /* unrelated: discard the own history, which has no users' znodes */
    IDENTITY_PREVAIL,  /* unrelated: the other server has no users' znodes */
    IDENTITY_CONFLICT, /* unrelated, and both have data */
};

/* Whether the tree has users' znodes. */
bool identity_has_data(const struct data_tree *t);
bool identity_is_full(int64_t id);
/* Returns the full id of this origin, or 0 if that is unknown. */
int64_t identity_of_origin(struct origin origin);
/* Returns the best id for a tree that holds only committed txns; 0 if it never had users' data. leaders_id is 0 if
 * there is none. O(1) unless it returns a new full id. */
int64_t identity_derive(const struct data_tree *t, int64_t leaders_id);
/* Returns a full id, if need be from the oldest child of the root that still exists; else the tree's own. Only for a
 * database without replicas. */
int64_t identity_assign(const struct data_tree *t);

/* Describe the tree together with the txns that are logged and not applied yet. lineage_of decodes all of these. */
struct identity identity_of(const struct data_tree *t, const struct history *h,
                            int64_t current_epoch);
struct lineage lineage_of(const struct data_tree *t, const struct history *h);

/* Decides what a server does about another one; other_leads: it is about to synchronise with it. */
enum identity_verdict identity_compare(const struct identity *own, const struct identity *other,
                                       bool other_leads);
/* Whether the leader's history provably lacks data that a server with own_id has committed. */
bool lineage_lacks(const struct lineage *leader, int64_t leaders_id, int64_t own_id);

/* Append comment lines: "\n#database=1,ID,CONTENT,ZXID", unless it could not affect any verdict, and
 * "\n#lineage=1,ORIGIN ZXID,ORIGIN ID,ROOT CHANGES". */
void identity_print(const struct identity *identity, struct buf *out);
void lineage_print(const struct lineage *lineage, struct buf *out);
/* Find these lines in text. All zero if one is missing, malformed or of another version. */
struct identity identity_parse(struct slice text);
struct lineage lineage_parse(struct slice text);

#endif
