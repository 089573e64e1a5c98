/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_read_only.h"

#include "common/clock.h"
#include "client/zkc/zkc_call.h"
#include "client/zkc/zkc_discovery.h"
#include "client/zkc/zkc_probe.h"
#include "client/zkc/zkc_session.h"

/* The pause between two searches for a writable server starts at SEEK_MS, and doubles up to
 * SEEK_MS_MAX. */
enum { SEEK_MS = 200, SEEK_MS_MAX = 60000 };

void zkc_read_only_begin(struct zkc_read_only *r)
{
    r->pause_ms = SEEK_MS;
    r->asked_ms = r->heard_ms = clock_now_ms();
    r->seek_ms = r->heard_ms + SEEK_MS;
}

static void on_alive(void *arg, const struct zkc_result *result)
{
    (void)arg;
    (void)result; /* the request only keeps the session alive, so its result does not matter */
}

void zkc_read_only_keep_alive(struct zkc *z, zhandle_t *zh)
{
    int64_t now_ms = clock_now_ms();
    if (now_ms - z->read_only_server.asked_ms >= zoo_recv_timeout(zh) / 3) {
        z->read_only_server.asked_ms = now_ms;
        zkc_exists(z, "/", ZKC_PATIENT, on_alive, NULL);
    }
}

bool zkc_read_only_has_timed_out(struct zkc *z, zhandle_t *zh, bool is_silent)
{
    struct zkc_read_only *r = &z->read_only_server;
    int64_t now_ms = clock_now_ms();
    r->heard_ms = is_silent ? r->heard_ms : now_ms;
    return zkc_read_only_is_on(zh) && now_ms - r->heard_ms > zoo_recv_timeout(zh) * 2 / 3;
}

bool zkc_read_only_find_writable(struct zkc *z, char address[ADDRESS_BYTES])
{
    struct zkc_read_only *r = &z->read_only_server;
    if (zkc_discovery_take_writable(z->dial.discovery, address)) {
        return true;
    }
    int64_t now_ms = clock_now_ms();
    if (now_ms >= r->seek_ms) {
        struct zkc_evidence evidence;
        zkc_session_get_evidence(z, &evidence);
        zkc_discovery_seek_writable(z->dial.discovery, &evidence, &z->dial.security, z->dial.tls);
        r->pause_ms = r->pause_ms < SEEK_MS_MAX / 2 ? 2 * r->pause_ms : SEEK_MS_MAX;
        r->seek_ms = now_ms + r->pause_ms;
    }
    return false;
}
