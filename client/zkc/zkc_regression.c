/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_regression.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/xalloc.h"
#include "client/zkc/zkc_call.h"
#include "client/zkc/zkc_discovery.h"
#include "client/zkc/zkc_session.h"

static int64_t newest_of(const struct Stat *stat)
{
    return stat->mzxid > stat->pzxid ? stat->mzxid : stat->pzxid;
}

void zkc_regression_note_locked(struct zkc *z, const char *path, const struct Stat *stat)
{
    struct zkc_regression *h = &z->history;
    int64_t zxid = newest_of(stat);
    if (zxid <= h->zxid) {
        return;
    }
    h->zxid = zxid;
    struct zkc_witness *witness = stat->mzxid > stat->czxid ? &h->changed : &h->other;
    size_t len = strlen(path);
    if (len < sizeof(witness->path)) {
        memcpy(witness->path, path, len + 1);
        witness->zxid = zxid;
    }
}

static void give_up_history(struct zkc *z, int64_t theirs, int64_t ours)
{
    pthread_mutex_lock(&z->lock);
    memset(&z->history, 0, sizeof(z->history));
    pthread_mutex_unlock(&z->lock);
    log_error("zkc",
              "zxid regression: the ensemble is at zxid 0x%" PRIx64
              ", but this mount has seen 0x%" PRIx64
              ". The ensemble was restored or rebuilt; rereading all znodes",
              (uint64_t)theirs, (uint64_t)ours);
    zkc_session_give_up(z, "session abandoned after a zxid regression");
}

/* ---- no session ------------------------------------------------------------------------------------------- */

/* Between two questions; answers after which the session is taken over. */
enum { ASK_PAUSE_MS = 3000, ANSWERS_MAX = 2 };

/* A quorum has just committed this zxid. Whether the mount has seen a later one, and has given up what it knows. */
static bool is_ahead_of(struct zkc *z, int64_t zxid)
{
    pthread_mutex_lock(&z->lock);
    int64_t seen = z->history.zxid;
    pthread_mutex_unlock(&z->lock);
    if (zxid < seen) {
        give_up_history(z, zxid, seen);
    }
    return zxid < seen;
}

void zkc_regression_on_refusal(struct zkc *z, int64_t now_ms)
{
    struct zkc_refusal *r = &z->refusal;
    int64_t theirs = zkc_discovery_take_zxid(z->dial.discovery);
    const struct address *refusing = zkc_rotation_find_refusing(&z->dial.rotation);
    if (theirs > 0 && refusing) {
        r->answers++;
        if (!is_ahead_of(z, theirs) && r->answers >= ANSWERS_MAX) {
            r->answers = 0;
            zkc_session_reset_zxid(z);
        }
    } else if (refusing && z->offline && now_ms - r->asked_ms >= ASK_PAUSE_MS) {
        r->asked_ms = now_ms;
        zkc_discovery_probe_zxid(z->dial.discovery, refusing, &z->dial.security, z->dial.tls);
    }
}

/* ---- the witness ------------------------------------------------------------------------------------------ */

struct look {
    struct zkc *zkc;
    struct zkc_witness witness;
};

static void on_witness(void *arg, const struct zkc_result *result);

static void look_at(struct look *l)
{
    zkc_exists(l->zkc, l->witness.path, ZKC_PATIENT, on_witness, l);
}

/* Whoever deletes a znode changes its directory: what is gone has left a later zxid there. */
static bool go_up(struct look *l)
{
    char *path = l->witness.path;
    char *slash = strrchr(path, '/');
    if (strcmp(path, "/") == 0) {
        return false;
    }
    slash[slash == path] = '\0';
    return true;
}

static void on_witness(void *arg, const struct zkc_result *result)
{
    struct look *l = arg;
    if (result->rc == ZNONODE && go_up(l)) {
        look_at(l);
        return;
    }
    if (result->rc == ZOK && newest_of(result->stat) < l->witness.zxid) {
        give_up_history(l->zkc, newest_of(result->stat), l->witness.zxid);
    }
    free(l);
}

static void ask_for(struct zkc *z, const struct zkc_witness *witness)
{
    if (witness->zxid > 0) {
        struct look *l = xcalloc(1, sizeof(*l));
        l->zkc = z;
        l->witness = *witness;
        look_at(l);
    }
}

void zkc_regression_check(struct zkc *z)
{
    pthread_mutex_lock(&z->lock);
    struct zkc_regression known = z->history;
    pthread_mutex_unlock(&z->lock);
    ask_for(z, &known.changed);
    ask_for(z, &known.other);
}
