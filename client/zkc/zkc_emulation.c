/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_emulation.h"

#include "client/zkc/zkc_call.h"

/* Completes a create that was sent as ZooKeeper 3.4's create request. That request's reply has no
 * Stat, so this function builds one. `found` is the Stat from the exists request that followed the
 * create, or NULL. */
static void answer_create(struct zkc_call *call, const char *path, const struct Stat *found)
{
    struct zkc_result result = { .rc = call->emulation.rc };
    bool is_ours = found && found->czxid <= call->emulation.zxid;
    int64_t zxid = is_ours ? found->czxid : call->emulation.zxid;
    int64_t time_ms = is_ours ? found->ctime : 0;
    const struct Stat stat = {
        .czxid = zxid,
        .mzxid = zxid,
        .pzxid = zxid,
        .ctime = time_ms,
        .mtime = time_ms,
        .ephemeralOwner = call->mode & ZOO_EPHEMERAL ? call->zkc->session_id : 0,
        .dataLength = call->len > 0 ? call->len : 0,
    };
    if (result.rc == ZOK) {
        result.stat = &stat;
        result.name = path;
    }
    zkc_call_on_answer(call, &result);
}

static void on_created(int rc, const char *path, const void *arg)
{
    struct zkc_call *call = (struct zkc_call *)arg;
    call->emulation = (struct zkc_emulation){ rc, call->zkc->trees.heard_zxid };
    if (call->mode & ZOO_SEQUENCE) {
        answer_create(call, path, NULL);
    }
}

static void on_created_stat(int rc, const struct Stat *stat, const void *arg)
{
    struct zkc_call *call = (struct zkc_call *)arg;
    answer_create(call, call->path, rc == ZOK ? stat : NULL);
}

static int hand_over_create(struct zkc *z, struct zkc_call *call)
{
    const struct ACL_vector *acl = call->acl.count > 0 ? &call->acl : zkc_new_acl(z);
    int rc =
        zoo_acreate(z->zh, call->path, call->data, call->len, acl, call->mode, on_created, call);
    if (rc != ZOK || (call->mode & ZOO_SEQUENCE)) {
        return rc;
    }
    return zoo_aexists(z->zh, call->path, 0, on_created_stat, call) == ZOK ? ZOK : ZSYSTEMERROR;
}

static void on_turn(int rc, const struct Stat *stat, const void *arg)
{
    struct zkc_call *call = (struct zkc_call *)arg;
    (void)stat;
    int refusal = call->op == ZKC_OP_UNWATCH ? ZNOWATCHER : ZUNIMPLEMENTED;
    zkc_call_on_void(zkc_is_lost(rc) ? rc : refusal, call);
}

static bool is_ordinary_create(const struct zkc_call *call)
{
    return call->op == ZKC_OP_CREATE && call->mode <= ZOO_EPHEMERAL_SEQUENTIAL;
}

bool zkc_emulation_applies_locked(const struct zkc *z, const struct zkc_call *call)
{
    return zkc_trial_lacks_locked(z, call) ||
           (z->trial.features.has_met_3_4 && is_ordinary_create(call));
}

int zkc_emulation_hand_over_locked(struct zkc *z, struct zkc_call *call)
{
    if (is_ordinary_create(call)) {
        return hand_over_create(z, call);
    }
    return zoo_aexists(z->zh, "/", 0, on_turn, call);
}
