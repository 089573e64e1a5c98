/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_DEPARTURE_H
#define SERVER_CORE_DEPARTURE_H

/*
 * Describes the tree with which `force-members` has made a member the only one. A member that was
 * left behind compares its own tree with that description, and so learns whether it can join the
 * survivor without losing a write (F14, zab_sole.h). The module does no I/O.
 */
#include "common/buf.h"
#include "server/tree/data_tree.h"

/* The values are stored on disk and sent to other servers, so they must not change. */
enum departure_state {
    DEPARTURE_NONE,
    DEPARTURE_FORCED,   /* the command has run, but the server has not loaded its tree since */
    DEPARTURE_MEASURED, /* zxid and digest are valid */
};

struct departure {
    enum departure_state state;
    int64_t zxid;   /* the last txn of the survivor's tree */
    int64_t digest; /* of the persistent znodes of that tree */
};

/* Returns the departure of a member whose tree is t. Walks the whole tree. */
struct departure departure_measure(const struct data_tree *t);
/* Returns true if t has the persistent znodes and the quotas with which the member departed, and no
 * others. Sessions and containers that have expired since make no difference. Walks the whole
 * tree. */
bool departure_matches(const struct departure *d, const struct data_tree *t);
/* Returns true if t has a persistent znode that was created or set after the departure's last txn.
 * Walks the whole tree. */
bool departure_is_overtaken(const struct departure *d, const struct data_tree *t);

/* Returns true if t has an ephemeral znode, other than a mount's pin, that was created after the
 * departure's last txn. Walks the whole tree. */
bool departure_has_later_ephemeral(const struct departure *d, const struct data_tree *t);

/* Appends the line "\n#forced=1,STATE,ZXID,DIGEST", unless the state is DEPARTURE_NONE. */
void departure_print(const struct departure *d, struct buf *out);
/* Parses that line. Returns a zeroed struct if text has no valid one. */
struct departure departure_parse(struct slice text);

#endif
