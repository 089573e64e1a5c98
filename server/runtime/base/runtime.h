/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_BASE_RUNTIME_H
#define SERVER_RUNTIME_BASE_RUNTIME_H

/*
 * Holds the state that all modules of the server's I/O layer share: the configuration, the event
 * loop, the state machine (struct peer) and the client port. This is the lowest module of the
 * layer, and it calls higher modules only through the callback after_step. The state belongs to the
 * event loop's thread, but other threads may read cfg and seed.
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
    struct tls_source quorum_tls; /* open if the connections between servers may use TLS */
    struct auth_options auth;
    /* The auth schemes that clients must use; struct peer borrows this buffer. */
    struct buf enforced_schemes;
    int32_t enforced_scheme_count;
    uint64_t seed;
    int64_t start_ms; /* when the server started, on the monotonic clock */
    int failure;      /* the -errno that stopped the loop, or 0 */
    bool is_stopping; /* true during shutdown, when no new work is started */
    struct client_port_counters {
        int64_t connect_requests;
        /* Connect requests that the rate limit (a token bucket) refused. */
        int64_t connects_refused;
        int64_t revalidate_requests;
        int64_t oversized; /* requests too large to read */
        int64_t auth_failed;
    } stats;
    /* Called after each call of peer_step has returned. The callback may therefore call peer_step
     * again. */
    void (*after_step)(void *arg);
    void *arg;
};

static inline bool runtime_is_standalone(const struct runtime *rt)
{
    return rt->membership.is_alone;
}

/* Timestamps the event, passes it to peer_step, and calls after_step. Do not call this function
 * from a callback that peer_step has invoked. */
void runtime_step(struct runtime *rt, struct peer_event *ev);
void runtime_step_zab(struct runtime *rt, struct zab_event *event);
/* Calls the callback after_step. Use this function when the server's state has changed without a
 * call of peer_step. */
void runtime_after_step(struct runtime *rt);
/* Stops the event loop because of the fatal error err, a negative errno. The caller must have
 * logged the cause. */
void runtime_fail(struct runtime *rt, int err);
/* Loads the TLS certificates for client connections, unless they are already loaded. Returns 0, or
 * -errno after logging an error. */
int runtime_open_client_tls(struct runtime *rt);

#endif
