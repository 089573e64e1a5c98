/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/lost.h"

#include <string.h>
#include <zookeeper/zookeeper.h>

#include "fusefs/core/base/planted.h"

/* Our bytes are there, perhaps with more appended to them since: by somebody who has read them, if ours could only be set
 * at one version. */
static bool has_ours(const struct lost_change *c, const void *bytes, int len)
{
    if (c->len < 0 || len < 0) {
        return c->len < 0 && len < 0;
    }
    bool may_be_longer = c->kind == LOST_SET && c->version >= 0;
    return (len == c->len || (len > c->len && may_be_longer)) &&
           memcmp(bytes, c->bytes, (size_t)c->len) == 0;
}

static int settle_create(const struct lost_change *c, const struct Stat *now, const void *bytes,
                         int len)
{
    if (!now) {
        return LOST_AGAIN;
    }
    bool is_ours = c->kind == LOST_CREATE && has_ours(c, bytes, len);
    return c->kind == LOST_ENSURE ? ZNODEEXISTS : is_ours ? ZOK : ZSYSTEMERROR;
}

static int settle_set(const struct lost_change *c, const struct Stat *now, const void *bytes,
                      int len)
{
    if (!now) {
        return ZNONODE;
    }
    if (PLANTED(LOST)) {
        return ZOK;
    }
    bool is_untouched = now->mzxid == c->mzxid;
    if (is_untouched && (c->version < 0 || c->version == now->version)) {
        return LOST_AGAIN;
    }
    if (!is_untouched && has_ours(c, bytes, len)) {
        return ZOK;
    }
    /* If nothing, or one thing, has happened to the znode since the version that the bytes are for, that was not this. */
    bool can_only_fail =
        c->version >= 0 && (is_untouched || (int64_t)now->version == (int64_t)c->version + 1);
    return can_only_fail ? ZBADVERSION : ZSYSTEMERROR;
}

static int settle_delete(const struct lost_change *c, const struct Stat *now)
{
    if (!now || (c->czxid && now->czxid != c->czxid)) {
        return ZOK;
    }
    bool is_any = c->version < 0 && c->czxid;
    if (is_any || (c->mzxid && now->mzxid == c->mzxid)) {
        return LOST_AGAIN;
    }
    return c->version < 0 ? ZSYSTEMERROR : ZBADVERSION;
}

int lost_settle(struct lost_change *c, int rc, const struct Stat *stat, const void *bytes, int len)
{
    if (rc != ZOK && rc != ZNONODE) {
        return ZSYSTEMERROR;
    }
    const struct Stat *now = rc == ZOK ? stat : NULL;
    int end = c->kind == LOST_SET      ? settle_set(c, now, bytes, len)
              : c->kind == LOST_DELETE ? settle_delete(c, now)
                                       : settle_create(c, now, bytes, len);
    if (end != LOST_AGAIN) {
        return end;
    }
    if (c->resent == LOST_RESEND_MAX) {
        return ZSYSTEMERROR;
    }
    c->resent++;
    c->version = c->kind == LOST_SET ? now->version : c->version;
    return LOST_AGAIN;
}

bool lost_is_unknown(int rc)
{
    return rc == ZCONNECTIONLOSS || rc == ZOPERATIONTIMEOUT;
}

int lost_failure(const struct lost_change *c, int rc)
{
    bool is_certain = rc == ZOK || rc == ZNONODE;
    return c->was_lost && !is_certain && !lost_is_unknown(rc) ? ZCONNECTIONLOSS : rc;
}

bool lost_looks_again(int rc)
{
    return rc == ZCONNECTIONLOSS || rc == ZBADVERSION;
}

/* Whether the znode has to be read after this answer: there was none, or it is a refusal that may be our own doing. */
static bool needs_look(const struct lost_change *c, int rc)
{
    int refusal = c->kind == LOST_SET      ? ZBADVERSION
                  : c->kind == LOST_DELETE ? ZNONODE
                                           : ZNODEEXISTS;
    bool is_read = c->resent > 0 || c->has_forerunner || c->reads_rival;
    return rc == ZCONNECTIONLOSS || (rc == refusal && is_read);
}

static int step_after_look(struct lost_change *c, int rc)
{
    if (lost_looks_again(rc)) {
        return ++c->resent < LOST_LOOKS_MAX ? LOST_LOOK : ZSYSTEMERROR;
    }
    return lost_failure(c, rc);
}

int lost_step(struct lost_change *c, int rc, const struct Stat *stat, const void *bytes, int len)
{
    c->was_lost = c->was_lost || lost_is_unknown(rc);
    if (c->kind == LOST_AFTER_LOOK) {
        return step_after_look(c, rc);
    }
    bool was_looking = c->is_looking;
    c->is_looking = !was_looking && needs_look(c, rc);
    if (c->is_looking) {
        return LOST_LOOK;
    }
    if (was_looking && rc == ZOK && c->reads_rival && !c->was_lost) {
        return ZNODEEXISTS; /* whatever its bytes are: two hosts may add the same line */
    }
    if (was_looking && (c->was_lost || rc == ZOK || rc == ZNONODE)) {
        return lost_settle(c, rc, stat, bytes, len);
    }
    /* A look proves that a znode is as it was, but not that one which is missing has never been there. */
    bool is_create = c->kind != LOST_SET && c->kind != LOST_DELETE;
    return is_create ? lost_failure(c, rc) : rc;
}
