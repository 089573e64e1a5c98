/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/in_doubt.h"

#include <string.h>
#include <zookeeper/zookeeper.h>

#include "fusefs/core/base/mutant.h"

/* Returns true if the znode's data equals the data of the write. For a setData that was conditional
 * on a version, the data may also be longer, since another client may have read the new value and
 * appended to it. That needs whole lines, because "limit=500" is no append to "limit=5". */
static bool has_ours(const struct in_doubt_write *c, const void *bytes, int len)
{
    if (c->len < 0 || len < 0) {
        return c->len < 0 && len < 0;
    }
    bool has_lines = c->len == 0 || ((const char *)c->bytes)[c->len - 1] == '\n';
    bool may_be_longer = c->kind == IN_DOUBT_SET && c->version >= 0 && has_lines;
    return (len == c->len || (len > c->len && may_be_longer)) &&
           memcmp(bytes, c->bytes, (size_t)c->len) == 0;
}

static int settle_create(const struct in_doubt_write *c, const struct Stat *now, const void *bytes,
                         int len)
{
    if (!now) {
        return IN_DOUBT_RESEND;
    }
    bool is_ours = c->kind == IN_DOUBT_CREATE && has_ours(c, bytes, len);
    return c->kind == IN_DOUBT_ENSURE ? ZNODEEXISTS : is_ours ? ZOK : ZSYSTEMERROR;
}

static int settle_set(const struct in_doubt_write *c, const struct Stat *now, const void *bytes,
                      int len)
{
    if (!now) {
        return ZNONODE;
    }
    if (MUTANT(LOST)) {
        return ZOK;
    }
    bool is_untouched = now->mzxid == c->mzxid;
    if (is_untouched && (c->version < 0 || c->version == now->version)) {
        return IN_DOUBT_RESEND;
    }
    /* The write was meant to shorten the value. If the znode still begins with the old, longer
     * value, the write has failed, and other clients may have appended to that value. This case is
     * tested first, because has_ours would mistake it for success. */
    if (c->longer && len >= c->longer_len && memcmp(bytes, c->longer, (size_t)c->longer_len) == 0) {
        return ZBADVERSION;
    }
    /* If the znode has had exactly one change, no other client can have appended to our data. */
    bool is_next = c->version >= 0 && (int64_t)now->version == (int64_t)c->version + 1;
    if (!is_untouched && has_ours(c, bytes, len) && (!is_next || len == c->len || MUTANT(LONGER))) {
        return ZOK;
    }
    /* A write with an expected version has certainly failed in two cases: the znode's data is
     * unchanged, or the znode has had exactly one change, which stored different data. */
    bool can_only_fail = is_next || (c->version >= 0 && is_untouched);
    return can_only_fail ? ZBADVERSION : ZSYSTEMERROR;
}

static int settle_delete(const struct in_doubt_write *c, const struct Stat *now)
{
    if (!now || (c->czxid && now->czxid != c->czxid)) {
        return ZOK;
    }
    bool is_any = c->version < 0 && c->czxid;
    if (is_any || (c->mzxid && now->mzxid == c->mzxid)) {
        return IN_DOUBT_RESEND;
    }
    return c->version < 0 ? ZSYSTEMERROR : ZBADVERSION;
}

int in_doubt_resolve(struct in_doubt_write *c, int rc, const struct Stat *stat, const void *bytes,
                     int len)
{
    if (rc != ZOK && rc != ZNONODE) {
        return ZSYSTEMERROR;
    }
    const struct Stat *now = rc == ZOK ? stat : NULL;
    int end = c->kind == IN_DOUBT_SET      ? settle_set(c, now, bytes, len)
              : c->kind == IN_DOUBT_DELETE ? settle_delete(c, now)
                                           : settle_create(c, now, bytes, len);
    if (end != IN_DOUBT_RESEND) {
        return end;
    }
    if (c->resent == IN_DOUBT_RESEND_MAX) {
        return ZSYSTEMERROR;
    }
    c->resent++;
    c->version = c->kind == IN_DOUBT_SET ? now->version : c->version;
    return IN_DOUBT_RESEND;
}

bool in_doubt_is_unknown(int rc)
{
    return rc == ZCONNECTIONLOSS || rc == ZOPERATIONTIMEOUT;
}

int in_doubt_failure(const struct in_doubt_write *c, int rc)
{
    bool is_certain = rc == ZOK || rc == ZNONODE;
    return c->was_in_doubt && !is_certain && !in_doubt_is_unknown(rc) ? ZCONNECTIONLOSS : rc;
}

bool in_doubt_reads_again(int rc)
{
    return rc == ZCONNECTIONLOSS || rc == ZBADVERSION;
}

/* Returns true if the znode must be read to find out what happened to the write. That is necessary
 * if the connection was lost before the reply arrived. It is also necessary if the server refused
 * the write, and an earlier attempt by this mount may have caused the refusal. With c->reads_rival,
 * a create that finds its name taken is always followed by a read. */
static bool needs_read_back(const struct in_doubt_write *c, int rc)
{
    int refusal = c->kind == IN_DOUBT_SET      ? ZBADVERSION
                  : c->kind == IN_DOUBT_DELETE ? ZNONODE
                                               : ZNODEEXISTS;
    bool is_read = c->resent > 0 || c->has_forerunner || c->reads_rival;
    return rc == ZCONNECTIONLOSS || (rc == refusal && is_read);
}

static int step_after_look(struct in_doubt_write *c, int rc)
{
    if (in_doubt_reads_again(rc)) {
        return ++c->resent < IN_DOUBT_READS_MAX ? IN_DOUBT_READ_BACK : ZSYSTEMERROR;
    }
    return in_doubt_failure(c, rc);
}

int in_doubt_step(struct in_doubt_write *c, int rc, const struct Stat *stat, const void *bytes,
                  int len)
{
    c->was_in_doubt = c->was_in_doubt || in_doubt_is_unknown(rc);
    if (c->kind == IN_DOUBT_AFTER_READ) {
        return step_after_look(c, rc);
    }
    bool was_reading_back = c->is_reading_back;
    c->is_reading_back = !was_reading_back && needs_read_back(c, rc);
    if (c->is_reading_back) {
        return IN_DOUBT_READ_BACK;
    }
    if (was_reading_back && rc == ZOK && c->reads_rival && !c->was_in_doubt) {
        /* Equal data does not prove that this mount created the znode, since two hosts may write
         * the same line. */
        return ZNODEEXISTS;
    }
    if (was_reading_back && (c->was_in_doubt || rc == ZOK || rc == ZNONODE)) {
        return in_doubt_resolve(c, rc, stat, bytes, len);
    }
    /* If the reply to a create was lost, do not report a definite refusal. Reading the znode can
     * prove that it is unchanged, but cannot prove that a missing znode never existed. */
    bool is_create = c->kind != IN_DOUBT_SET && c->kind != IN_DOUBT_DELETE;
    return is_create ? in_doubt_failure(c, rc) : rc;
}
