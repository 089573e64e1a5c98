/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_lost_changes.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/xalloc.h"
#include "client/zkc/zkc_call.h"
#include "client/zkc/zkc_discovery.h"
#include "client/zkc/zkc_io.h"
#include "client/zkc/zkc_session.h"

void zkc_lost_changes_note_locked(struct zkc *z, const char *path, const struct Stat *stat)
{
    struct zkc_lost_changes *h = &z->history;
    if (zkc_newest_zxid(stat) > h->zxid) {
        h->zxid = zkc_newest_zxid(stat);
    }
    zkc_witnesses_note(&h->witnesses, path, stat);
}

static void give_up_history(struct zkc *z, int64_t theirs, int64_t ours)
{
    pthread_mutex_lock(&z->lock);
    z->history.zxid = 0;
    zkc_witnesses_clear(&z->history.witnesses);
    pthread_mutex_unlock(&z->lock);
    log_error("zkc",
              "zxid regression: the ensemble is at zxid 0x%" PRIx64
              ", but this mount has seen 0x%" PRIx64
              ". The ensemble was restored or rebuilt; rereading all znodes",
              (uint64_t)theirs, (uint64_t)ours);
    zkc_session_give_up(z, "session abandoned after a zxid regression");
}

/* ---- servers that refuse the session --------------------------------------------------------- */

/* ASK_PAUSE_MS is the time between two zxid probes. After ANSWERS_MAX probe results, a new
 * libzookeeper handle resumes the session. */
enum { ASK_PAUSE_MS = 3000, ANSWERS_MAX = 2 };

/* Compares the mount's highest zxid with a zxid that a quorum has just committed. If the mount is
 * ahead, the function abandons the session and returns true. */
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

void zkc_lost_changes_on_refusal(struct zkc *z, int64_t now_ms)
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

/* ---- a server that denies the mount access --------------------------------------------------- */

/* Remembers a path that the server did not permit the mount to read. This can happen on just one
 * server, if it sees this host under an address that an ip ACL does not allow. Such a server
 * silently discards the mount's watches on the unreadable znodes. */
static void note_denied(struct zkc *z, const char *path)
{
    pthread_mutex_lock(&z->lock);
    if (!z->history.denied) {
        z->history.denied = xstrdup(path);
    }
    pthread_mutex_unlock(&z->lock);
}

static void on_denied_read(void *arg, const struct zkc_result *result)
{
    struct zkc *z = arg;
    if (result->rc != ZOK && result->rc != ZNONODE) {
        return;
    }
    pthread_mutex_lock(&z->lock);
    char *path = z->history.denied;
    z->history.denied = NULL;
    if (path && result->rc == ZOK) {
        atomic_store(&z->watches.are_unreliable, true);
        atomic_store(&z->dial.is_unfit, true);
        zkc_io_wake_locked(z);
    }
    pthread_mutex_unlock(&z->lock);
    if (path && result->rc == ZOK) {
        log_warn("zkc",
                 "an earlier connection was denied path=%s, and this one is not; check that an ip "
                 "ACL has every address of this host. Rereading all znodes",
                 path);
    }
    free(path);
}

static void check_denied(struct zkc *z)
{
    pthread_mutex_lock(&z->lock);
    char *path = z->history.denied ? xstrdup(z->history.denied) : NULL;
    pthread_mutex_unlock(&z->lock);
    if (path) {
        zkc_exists(z, path, ZKC_PATIENT, on_denied_read, z);
    }
    free(path);
}

/* ---- checking recent changes after a reconnect ----------------------------------------------- */

struct check {
    struct zkc *zkc;
    int64_t session_id;
    struct zkc_witnesses witnesses; /* a copy taken at the reconnect, sorted newest first */
    size_t at;
};

static void on_witness(void *arg, const struct zkc_result *result);

static void read_witness(struct check *c)
{
    if (c->at < c->witnesses.count) {
        zkc_exists(c->zkc, c->witnesses.entries[c->at].path, ZKC_PATIENT, on_witness, c);
    } else {
        zkc_witnesses_clear(&c->witnesses);
        free(c);
    }
}

static void on_witness(void *arg, const struct zkc_result *result)
{
    struct check *c = arg;
    struct zkc_witness *witness = &c->witnesses.entries[c->at];
    enum zkc_testimony testimony = ZKC_TESTIMONY_OVERWRITTEN;
    if (result->rc == ZOK) {
        testimony = zkc_witness_compare(witness, result->stat);
    } else if (result->rc == ZNOAUTH) {
        note_denied(c->zkc, witness->path);
    }
    if (result->rc == ZCLOSING || c->zkc->session_id != c->session_id ||
        testimony == ZKC_TESTIMONY_INTACT) {
        c->at = c->witnesses.count;
    } else if (testimony == ZKC_TESTIMONY_LOST) {
        const struct Stat *now = result->stat;
        bool is_data = now->mzxid <= witness->mzxid;
        give_up_history(c->zkc, is_data ? now->mzxid : now->pzxid, witness->zxid);
        c->at = c->witnesses.count;
    } else if (result->rc == ZNONODE && strcmp(witness->path, "/") != 0) {
        zkc_witness_move_up(witness);
    } else if (result->rc != ZTHROTTLEDOP) {
        c->at++;
    }
    read_witness(c);
}

void zkc_lost_changes_check(struct zkc *z)
{
    struct check *c = xcalloc(1, sizeof(*c));
    c->zkc = z;
    check_denied(z);
    pthread_mutex_lock(&z->lock);
    c->session_id = z->session_id;
    zkc_witnesses_copy_sorted(&z->history.witnesses, &c->witnesses);
    pthread_mutex_unlock(&z->lock);
    read_witness(c);
}
