/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_BASE_RUNTIME_H
#define SERVER_RUNTIME_BASE_RUNTIME_H

/*
 * The state that all modules of the I/O layer share: configuration, event loop, core, client port. This is the lowest module;
 * it calls upwards only through after_step. Loop thread; other threads may read cfg and seed.
 */
#include "server/config/config.h"
#include "server/config/membership.h"
#include "server/core/outbox.h"
#include "server/core/peer.h"
#include "server/net/auth.h"
#include "server/net/client_port.h"
#include "server/net/loop.h"
#include "server/net/tls_source.h"

struct runtime {
    const struct config *cfg; /* borrowed */
    struct membership membership;
    struct loop loop;
    struct peer *peer;
    struct outbox outbox;
    struct client_port port;
    struct tls_source client_tls; /* open if clients may use TLS */
    struct tls_source quorum_tls; /* open if servers may */
    struct auth_options auth;
    struct buf enforced_schemes; /* the core borrows it */
    int32_t enforced_scheme_count;
    uint64_t seed;
    int64_t start_ms; /* monotonic */
    int failure;      /* the -errno that stopped the loop, or 0 */
    bool is_stopping; /* no new work is started */
    struct client_port_counters {
        int64_t connect_requests;
        int64_t connects_refused; /* by the token bucket */
        int64_t revalidate_requests;
        int64_t oversized; /* requests too large to read */
        int64_t auth_failed;
    } stats;
    /* Called outside the core, so it may step the core again. */
    void (*after_step)(void *arg);
    void *arg;
};

static inline bool runtime_is_standalone(const struct runtime *rt)
{
    return rt->membership.is_alone;
}

/* Timestamps the event, steps the core, and calls after_step. Not from an action of the core. */
void runtime_step(struct runtime *rt, struct peer_event *ev);
void runtime_step_zab(struct runtime *rt, struct zab_event *event);
/* Calls after_step, for state that changed without a step. */
void runtime_after_step(struct runtime *rt);
/* Stops the loop with a fatal -errno. The caller has logged the cause. */
void runtime_fail(struct runtime *rt, int err);
/* Loads the certificates for clients, unless they are loaded. 0, or -EINVAL after logging an error. */
int runtime_open_client_tls(struct runtime *rt);

#endif
