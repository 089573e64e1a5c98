/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_GRACEFUL_SHUTDOWN_H
#define SERVER_RUNTIME_GRACEFUL_SHUTDOWN_H

/*
 * Graceful shutdown and leadership transfer. On a stop request a leader first transfers leadership (ZAB-19). The server then stops
 * reading requests, replies to those in progress, and stops the loop. Each phase has a timeout. Loop thread.
 */
#include <stdatomic.h>

#include "server/runtime/client_limits.h"

enum shutdown_phase { SHUTDOWN_NONE, SHUTDOWN_YIELDING, SHUTDOWN_DRAINING };

/* The owner sets the pointers, and zeroes the rest. */
struct graceful_shutdown {
    struct runtime *rt;
    struct client_limits *limits;
    atomic_bool yield_wanted;
    atomic_bool stop_wanted;
    enum shutdown_phase phase;
    int64_t deadline_ms; /* monotonic, of the phase */
    struct loop_timer timer;
};

/* These two: any thread, and safe in a signal handler. */
void shutdown_request_yield(struct graceful_shutdown *s);
void shutdown_request_stop(struct graceful_shutdown *s);

/* Once per iteration, after its events. */
void shutdown_turn(struct graceful_shutdown *s);
void shutdown_fini(struct graceful_shutdown *s);

#endif
