/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_trial.h"

#include <string.h>

#include "common/log.h"
#include "common/proto/client_frames.h"
#include "common/proto/opcode.h"
#include "common/proto/wire.h"
#include "client/libzookeeper/private_calls.h"
#include "client/libzookeeper/transport.h"
#include "client/reply_headers.h"
#include "client/zkc/zkc_call.h"

static enum zkc_feature feature_of(const struct zkc_call *call)
{
    switch (call->op) {
    case ZKC_OP_CREATE:
    case ZKC_OP_UNWATCH:
        return ZKC_FEATURE_3_5;
    case ZKC_OP_TREE:
        return call->mode == OP_ADD_WATCH ? ZKC_FEATURE_ADD_WATCH : ZKC_FEATURE_3_5;
    default:
        return ZKC_FEATURE_BASE;
    }
}

bool zkc_trial_allows_locked(const struct zkc *z, const struct zkc_call *call)
{
    return !z->trial.is_redialing &&
           zkc_features_allow(&z->trial.features, feature_of(call), zkc_call_is_write(call),
                              z->writes_in_flight > 0);
}

bool zkc_trial_lacks_locked(const struct zkc *z, const struct zkc_call *call)
{
    return zkc_features_lack(&z->trial.features, feature_of(call));
}

void zkc_trial_on_sent_locked(struct zkc *z, struct zkc_call *call)
{
    call->is_trial = zkc_features_on_sent(&z->trial.features, feature_of(call));
}

void zkc_trial_on_answered_locked(struct zkc *z, const struct zkc_call *call)
{
    zkc_features_on_accepted(&z->trial.features, feature_of(call));
}

static void note_lack_locked(struct zkc *z, enum zkc_feature feature)
{
    struct zkc_trial *t = &z->trial;
    zkc_features_on_rejected(&t->features, feature);
    t->is_3_4 = zkc_features_lack(&t->features, ZKC_FEATURE_3_5);
    t->has_met_3_4 = t->features.has_met_3_4;
    t->is_check_unanswered = false;
}

static void warn_of_networks(const struct ACL_vector *acl)
{
    for (int i = 0; i < acl->count; i++) {
        const struct Id *id = &acl->data[i].id;
        if (strcmp(id->scheme, "ip") == 0 && strchr(id->id, '/')) {
            log_warn("zkc",
                     "acl= has the network ip:%s, which needs ZooKeeper 3.5 or later. Every create "
                     "will fail with EINVAL; name single addresses, or use a login",
                     id->id);
        }
    }
}

static void log_lack(struct zkc *z, enum zkc_feature feature)
{
    if (z->trial.logged == feature) {
        return;
    }
    z->trial.logged = feature;
    if (feature == ZKC_FEATURE_3_5) {
        log_info("zkc",
                 "server=%s is ZooKeeper 3.4: containers and TTLs need 3.5, recursive watches 3.6",
                 z->server);
        warn_of_networks(&z->acl);
    } else {
        log_info("zkc",
                 "server=%s has no recursive watches, which need ZooKeeper 3.6; watching each file",
                 z->server);
    }
}

/* ---- the check for 3.4 ----------------------------------------------------------------------- */

/* Handles the reply to the exists request that follows the version check. ZooKeeper up to 3.4.5
 * ignores an unknown request, so on such a server only the exists request gets a reply. */
static void on_check_passed(int rc, const struct Stat *stat, const void *arg)
{
    struct zkc *z = (struct zkc *)arg;
    (void)stat;
    pthread_mutex_lock(&z->lock);
    bool is_reply = z->zh && zkc_dial_is_up(z->zh) && !zkc_is_lost(rc);
    bool is_ignored = is_reply && z->trial.is_check_unanswered;
    if (is_ignored) {
        note_lack_locked(z, ZKC_FEATURE_3_5);
    } else if (is_reply) {
        zkc_features_on_accepted(&z->trial.features, ZKC_FEATURE_3_5);
    } else if (z->zh && zkc_dial_is_up(z->zh)) {
        atomic_store(&z->dial.is_unfit, true);
    }
    pthread_mutex_unlock(&z->lock);
    if (is_ignored) {
        log_lack(z, ZKC_FEATURE_3_5);
    }
}

/* Queues a request that tests the server's version: a removeWatches, which ZooKeeper 3.4 does not
 * support. No client watches the path in this request, so the reply is always an error. The error
 * distinguishes this reply from the reply to a setWatches, which has the same xid. */
static bool insert_check(struct zkc *z)
{
    struct buf body = BUF_EMPTY;
    struct buf frame = BUF_EMPTY;
    put_slice(&body, slice_of_str("/zookeeper/zkfs-version-check"));
    put_int(&body, ZWATCHTYPE_CHILD);
    client_frame_put_request(&frame, TRANSPORT_OWN_XID, OP_REMOVE_WATCHES, &body);
    libzookeeper_flush(z->zh, 0);
    transport_flush(z->io.socket);
    bool is_queued = transport_insert(z->io.socket, buf_head(&frame), buf_readable(&frame));
    buf_fini(&body);
    buf_fini(&frame);
    return is_queued;
}

bool zkc_trial_send_check_locked(struct zkc *z)
{
    struct zkc_trial *t = &z->trial;
    if (t->is_redialing || !zkc_features_want_check(&t->features, z->writes_in_flight > 0) ||
        !insert_check(z)) {
        return false;
    }
    zkc_features_on_sent(&t->features, ZKC_FEATURE_3_5);
    t->is_check_unanswered = true;
    if (zoo_aexists(z->zh, "/", 0, on_check_passed, z) != ZOK) {
        atomic_store(&z->dial.is_unfit, true);
    }
    return true;
}

void zkc_trial_on_config(struct zkc *z, int rc)
{
    struct zkc_trial *t = &z->trial;
    pthread_mutex_lock(&z->lock);
    bool may_check = !z->options->skips_version_check && !t->is_check_unanswered;
    if (rc == ZOK || rc == ZNOAUTH || (rc == ZNONODE && may_check)) {
        zkc_features_on_config(&t->features, rc != ZNONODE);
    }
    pthread_mutex_unlock(&z->lock);
}

/* ---- rejections ------------------------------------------------------------------------------ */

/* Returns the feature whose request the server has rejected, or ZKC_FEATURE_BASE if no request
 * explains the rejection. The feature has to be inferred for two reasons: a rejection can arrive
 * before the replies to earlier requests, and all watch requests from transport_insert share one
 * xid. */
static enum zkc_feature find_rejected_locked(const struct zkc *z, int32_t xid)
{
    const enum zkc_support *support = z->trial.features.support;
    if (xid == TRANSPORT_OWN_XID && support[ZKC_FEATURE_ADD_WATCH] == ZKC_ON_TRIAL) {
        return ZKC_FEATURE_ADD_WATCH;
    }
    bool is_in_use = support[ZKC_FEATURE_3_5] == ZKC_ON_TRIAL;
    list_for_each (l, &z->in_flight) {
        const struct zkc_call *call = list_entry(l, struct zkc_call, link);
        is_in_use = is_in_use || (feature_of(call) == ZKC_FEATURE_3_5 && !call->is_emulated);
    }
    return is_in_use ? ZKC_FEATURE_3_5 : ZKC_FEATURE_BASE;
}

void zkc_trial_on_reply(struct zkc *z, const struct reply_header_fields *head)
{
    /* ZUNIMPLEMENTED with a valid zxid is an ordinary reply, for example to a create with a TTL on
     * a server without extendedTypesEnabled. */
    bool is_rejection = head->xid != 0 && head->err == ZUNIMPLEMENTED && head->zxid <= 0;
    if (!is_rejection && (head->xid != TRANSPORT_OWN_XID || head->err == ZOK)) {
        return;
    }
    pthread_mutex_lock(&z->lock);
    z->trial.is_check_unanswered = false;
    enum zkc_feature feature = is_rejection && z->connected && !z->trial.is_redialing
                                   ? find_rejected_locked(z, head->xid)
                                   : ZKC_FEATURE_BASE;
    if (feature != ZKC_FEATURE_BASE) {
        note_lack_locked(z, feature);
        z->trial.is_redialing = true;
        atomic_store(&z->dial.is_unfit, true);
    }
    pthread_mutex_unlock(&z->lock);
    if (feature != ZKC_FEATURE_BASE) {
        log_lack(z, feature);
    }
}

/* Remembers for the whole process that a server rejected whoAmI. A daemon that takes over a mount
 * opens several sessions in a row, and each of them would otherwise lose a connection to that
 * request. */
static atomic_bool was_who_am_i_rejected;

void zkc_trial_init(struct zkc_trial *t)
{
    if (was_who_am_i_rejected) {
        zkc_features_on_rejected(&t->features, ZKC_FEATURE_WHO_AM_I);
    }
}

void zkc_trial_on_no_who_am_i(void *arg)
{
    struct zkc *z = arg;
    was_who_am_i_rejected = true;
    pthread_mutex_lock(&z->lock);
    zkc_features_on_rejected(&z->trial.features, ZKC_FEATURE_WHO_AM_I);
    pthread_mutex_unlock(&z->lock);
}

void zkc_trial_on_connected_locked(struct zkc *z, bool is_same_address, bool is_same_session)
{
    struct zkc_trial *t = &z->trial;
    enum zkc_continuity continuity = ZKC_OTHER_SERVER;
    if (is_same_address && t->is_redialing) {
        continuity = ZKC_REDIALED;
    } else if (is_same_address && is_same_session) {
        continuity = ZKC_SAME_ADDRESS;
    }
    zkc_features_on_connected(&t->features, continuity);
    t->is_3_4 = zkc_features_lack(&t->features, ZKC_FEATURE_3_5);
    t->is_redialing = false;
}
