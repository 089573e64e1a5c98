/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/clock.h"
#include "common/list.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "client/base/acl_text.h"
#include "client/zkc/zkc_call.h"
#include "client/zkc/zkc_keeper.h"
#include "client/zkc/zkc_session.h"
#include "client/zkc/zkc_timer.h"

static const char *const op_names[ZKC_OP_COUNT] = { "get",   "exists",  "children",  "get_acl",
                                                    "set",   "set_acl", "create",    "delete",
                                                    "multi", "unwatch", "tree_watch" };

/* How often zkc_drain looks whether all is answered. */
enum { DRAIN_LOOK_MS = 5 };

static void warn_of_pins(const char *text)
{
    log_warn("posix", "%s", text);
}

struct zkc *zkc_new(const struct zkc_options *options, const struct zkc_callbacks *callbacks)
{
    struct zkc *z = xcalloc(1, sizeof(*z));
    z->options = options;
    if (options->acl) {
        int err = acl_parse(options->acl, strlen(options->acl), &z->acl);
        xalloc_check(err != -ENOMEM);
        zk_assert(err == 0); /* the options were checked */
    }
    z->callbacks = *callbacks;
    pthread_mutex_init(&z->lock, NULL);
    clock_cond_init(&z->wake);
    list_init(&z->parked);
    list_init(&z->throttle.calls);
    list_init(&z->in_flight);
    list_init(&z->abandoned);
    list_init(&z->withdrawn);
    list_init(&z->timed);
    list_init(&z->overdue);
    htable_init(&z->errands);
    z->io.wake_fd = -1;
    acl_pins_init(&z->pins, &options->security, warn_of_pins);
    z->pins.pins_common_modes = options->has_metadata;
    z->pins.may_use_top = true;
    zkc_trees_init(&z->trees);
    zkc_watches_init(z);
    zkc_dial_init(z);
    return z;
}

void zkc_resume(struct zkc *z, const clientid_t *session)
{
    z->client_id = *session;
    z->session_id = session->client_id;
    z->resumes_session = session->client_id != 0;
}

void zkc_get_session(struct zkc *z, clientid_t *out)
{
    pthread_mutex_lock(&z->lock);
    *out = z->client_id;
    pthread_mutex_unlock(&z->lock);
}

int zkc_start(struct zkc *z)
{
    zoo_set_debug_level(log_is_enabled(LOG_TRACE) ? ZOO_LOG_LEVEL_DEBUG : ZOO_LOG_LEVEL_INFO);
    z->heard_ms = z->lost_ms = clock_now_ms();
    zkc_trial_init(&z->trial);
    int err = zkc_session_open(z);
    if (err) {
        zkc_session_retry(z, err);
    }
    err = pthread_create(&z->keeper, NULL, zkc_keeper_main, z);
    if (err) {
        zkc_session_close(z);
        return -err;
    }
    z->keeper_runs = true;
    return 0;
}

/* Needs no lock: a redial begins before connected is cleared, and ends after it is set. */
static bool counts_as_connected(const struct zkc *z)
{
    bool is_up = atomic_load(&z->connected) || atomic_load(&z->trial.is_redialing);
    return is_up || atomic_load(&z->connected); /* the redial may have ended between the loads */
}

void zkc_drain(struct zkc *z, int timeout_ms)
{
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    pthread_mutex_lock(&z->lock);
    while ((z->trial.is_redialing || (z->connected && z->in_flight_count + z->parked_count > 0)) &&
           clock_now_ms() < deadline_ms) {
        zkc_sleep_locked(z, DRAIN_LOOK_MS);
    }
    pthread_mutex_unlock(&z->lock);
}

void zkc_keep_session(struct zkc *z)
{
    pthread_mutex_lock(&z->lock);
    z->keeps_session = true;
    pthread_mutex_unlock(&z->lock);
}

void zkc_stop(struct zkc *z)
{
    pthread_mutex_lock(&z->lock);
    z->stopping = true;
    pthread_cond_signal(&z->wake);
    pthread_mutex_unlock(&z->lock);
    if (z->keeper_runs) {
        pthread_join(z->keeper, NULL);
        z->keeper_runs = false;
    }
    zkc_session_close(z);
    struct list left;
    list_init(&left);
    pthread_mutex_lock(&z->lock);
    zkc_call_end_throttle_locked(z);
    while (!list_is_empty(&z->parked)) {
        struct zkc_call *call = list_entry(z->parked.next, struct zkc_call, link);
        zkc_call_remove_locked(z, call);
        list_push_back(&left, &call->link);
    }
    list_move_all(&z->withdrawn, &left);
    for (struct zkc_timer timer; zkc_timer_take_locked(z, INT64_MAX, &timer);) {
        pthread_mutex_unlock(&z->lock);
        timer.fn(timer.arg, false);
        pthread_mutex_lock(&z->lock);
    }
    pthread_mutex_unlock(&z->lock);
    zkc_call_fail_all(&left, ZCLOSING);
}

void zkc_free(struct zkc *z)
{
    if (!z) {
        return;
    }
    zkc_dial_fini(z);
    zkc_witnesses_clear(&z->history.witnesses);
    free(z->history.denied);
    zkc_trees_fini(&z->trees);
    acl_pins_fini(&z->pins);
    htable_fini(&z->errands);
    free(z->timers);
    pthread_cond_destroy(&z->wake);
    pthread_mutex_destroy(&z->lock);
    acl_free(&z->acl);
    free(z);
}

const struct ACL_vector *zkc_new_acl(const struct zkc *z)
{
    return z->acl.count > 0 ? &z->acl : &ZOO_OPEN_ACL_UNSAFE;
}

/* What a new connection sets is written before it counts as connected, and so is read after that. */
void zkc_get_state(struct zkc *z, struct zkc_state *out)
{
    out->is_connected = counts_as_connected(z);
    out->is_3_4 = z->trial.is_3_4;
    out->has_met_3_4 = z->trial.has_met_3_4;
    out->is_read_only = out->is_connected && z->read_only;
    out->is_offline = !out->is_connected && z->offline;
    out->is_uncertain = clock_boot_ms() >= z->dial.certain_until_ms;
    out->refuses_metadata = z->pins.is_metadata_refused;
    out->id = z->session_id;
    out->timeout_ms = z->timeout_ms;
    out->lost_ms = z->lost_ms;
    out->heard_zxid = z->trees.heard_zxid;
    out->quota_changes = z->quota_changes;
}

bool zkc_is_auth_refused(struct zkc *z)
{
    pthread_mutex_lock(&z->lock);
    bool refused = z->auth_refused;
    pthread_mutex_unlock(&z->lock);
    return refused;
}

static const char *state_name_locked(const struct zkc *z)
{
    if (counts_as_connected(z)) {
        return z->read_only ? "read-only" : "connected";
    }
    return z->offline ? "offline" : z->reopen ? "expired" : "connecting";
}

void zkc_get_info(struct zkc *z, struct zkc_info *out)
{
    memset(out, 0, sizeof(*out));
    pthread_mutex_lock(&z->lock);
    out->session_id = z->client_id.client_id;
    out->state = state_name_locked(z);
    out->last_zxid = z->history.zxid;
    out->reconnects = z->connections ? z->connections - 1 : 0;
    out->expiries = z->expiries;
    out->heard_ms = z->heard_ms;
    out->certificate_expiry_s = atomic_load(&z->dial.expiry.not_after_s);
    out->parked = z->parked_count;
    out->in_flight = z->in_flight_count;
    if (counts_as_connected(z)) {
        snprintf(out->server, sizeof(out->server), "%s", z->server);
        out->timeout_ms = z->timeout_ms;
    }
    memcpy(out->trouble, z->trouble, sizeof(out->trouble));
    pthread_mutex_unlock(&z->lock);
}

const char *zkc_request_name(int index)
{
    return index < ZKC_OP_COUNT ? op_names[index] : NULL;
}

uint64_t zkc_request_count(struct zkc *z, int index)
{
    pthread_mutex_lock(&z->lock);
    uint64_t count = z->requests[index];
    pthread_mutex_unlock(&z->lock);
    return count;
}
