/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_VERIFY_READING_H
#define SERVER_COMMANDS_VERIFY_READING_H

/*
 * What one server says of one znode, small enough to keep: its Stat, and hashes of what can be
 * long. Pure: memory only.
 *
 * Below /zookeeper each server has a Stat of its own making, and /zookeeper/config and the
 * statistics of quotas each server makes for itself: of those only the existence is compared, of
 * the others everything but the Stat.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/proto/records.h"

struct verify_reading {
    int32_t err; /* ZK_OK, ZK_NO_NODE or ZK_NO_AUTH: then nothing below means anything */
    struct znode_stat stat;
    uint64_t data;       /* hash; null and empty differ */
    uint64_t acl;        /* hash, in the order of the list */
    uint64_t names;      /* hash of the set of children's names */
    struct vec children; /* names as the answer had them; children.raw is owned, on the heap */
};

#define VERIFY_READING_NONE ((struct verify_reading){ .err = -101, .children = { 0, { NULL, 0 } } })

/* Frees the children's names. */
void verify_reading_fini(struct verify_reading *r);

/* Take over one answer each. False: malformed. */
bool verify_reading_take_data(struct verify_reading *r, struct slice path, struct wire *body);
bool verify_reading_take_acl(struct verify_reading *r, struct wire *body);
bool verify_reading_take_children(struct verify_reading *r, struct wire *body);

/* Both are of /zookeeper. If r lacks only the child "config" of the other, adds it. */
void verify_reading_adopt_config(struct verify_reading *r, const struct verify_reading *other);

bool verify_reading_equal(const struct verify_reading *a, const struct verify_reading *b);

/* What this znode adds to the digest of each subtree that it is in; sums do not depend on the
 * order. */
uint64_t verify_reading_digest(const struct verify_reading *r, struct slice path);

/* Appends which fields differ and how: "data differs, mzxid 0x1 | 0x2". */
void verify_reading_describe(const struct verify_reading *a, const struct verify_reading *b,
                             struct buf *out);

/* Calls fn with each name that a or b has, once. */
void verify_reading_each_child(const struct verify_reading *a, const struct verify_reading *b,
                               void (*fn)(void *arg, struct slice name), void *arg);

#endif
