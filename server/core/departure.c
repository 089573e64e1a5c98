/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/departure.h"

#include "common/proto/quota_text.h"
#include "server/core/comment_line.h"

enum { DEPARTURE_FIELDS = 3 };

static const char departure_key[] = "\n#forced=1,";

/* Returns a digest of the quota limits. Clients write these limits, but the tree's own digest omits
 * them, because they are stored below /zookeeper. */
static uint64_t digest_quotas(const struct data_tree *t)
{
    uint64_t sum = 0;
    const struct znode *top = data_tree_find(t, slice_of_str(QUOTA_ROOT));
    for (const struct znode *n = top; n; n = znode_next_below(top, n)) {
        if (slice_eq_str(znode_name(n), QUOTA_LIMITS_NAME)) {
            sum += znode_digest(n->body_crc, &n->stat);
        }
    }
    return sum;
}

/* Returns false for an ephemeral znode, and for a container that has not been modified since zxid
 * or has never had data, such as the container of a lock. */
static bool is_persistent(const struct znode *n, int64_t zxid)
{
    enum znode_kind kind = znode_kind(n->stat.ephemeral_owner);
    bool is_ignored = n->stat.mzxid <= zxid || (n->stat.version == 0 && n->data_len <= 0);
    return !n->undigested && kind != ZNODE_EPHEMERAL && !(kind == ZNODE_CONTAINER && is_ignored);
}

/* Returns a digest of the parts of the tree that do not change when a session or a container
 * expires. It therefore leaves out the cversion and pzxid of every znode. */
static int64_t digest_persistent(const struct data_tree *t, int64_t zxid)
{
    uint64_t sum = digest_quotas(t);
    for (const struct znode *n = t->root; n; n = znode_next_below(t->root, n)) {
        if (is_persistent(n, zxid)) {
            struct persisted_stat stat = n->stat;
            stat.cversion = 0;
            stat.pzxid = 0;
            sum += znode_digest(n->body_crc, &stat);
        }
    }
    return (int64_t)(sum & INT64_MAX);
}

struct departure departure_measure(const struct data_tree *t)
{
    int64_t zxid = t->last_zxid;
    return (struct departure){ DEPARTURE_MEASURED, zxid, digest_persistent(t, zxid) };
}

bool departure_matches(const struct departure *d, const struct data_tree *t)
{
    return d->state == DEPARTURE_MEASURED && d->digest == digest_persistent(t, d->zxid);
}

bool departure_is_overtaken(const struct departure *d, const struct data_tree *t)
{
    for (const struct znode *n = t->root; n; n = znode_next_below(t->root, n)) {
        if (n->stat.mzxid > d->zxid && is_persistent(n, d->zxid)) {
            return d->state == DEPARTURE_MEASURED;
        }
    }
    return false;
}

bool departure_has_later_ephemeral(const struct departure *d, const struct data_tree *t)
{
    for (const struct znode *n = t->root; n; n = znode_next_below(t->root, n)) {
        if (n->stat.czxid > d->zxid && !n->undigested &&
            znode_kind(n->stat.ephemeral_owner) == ZNODE_EPHEMERAL) {
            return true;
        }
    }
    return false;
}

void departure_print(const struct departure *d, struct buf *out)
{
    const int64_t fields[DEPARTURE_FIELDS] = { d->state, d->zxid, d->digest };
    if (d->state != DEPARTURE_NONE) {
        comment_line_print(out, departure_key, fields, DEPARTURE_FIELDS);
    }
}

struct departure departure_parse(struct slice text)
{
    int64_t fields[DEPARTURE_FIELDS];
    if (!comment_line_parse(text, departure_key, fields, DEPARTURE_FIELDS) ||
        fields[0] > DEPARTURE_MEASURED) {
        return (struct departure){ .state = DEPARTURE_NONE };
    }
    return (struct departure){ (enum departure_state)fields[0], fields[1], fields[2] };
}
