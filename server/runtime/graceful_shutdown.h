/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_GRACEFUL_SHUTDOWN_H
#define SERVER_RUNTIME_GRACEFUL_SHUTDOWN_H

/*
 * Shuts the server down gracefully, and starts leadership transfers. When a leader receives a stop
 * request, it first transfers leadership (ZAB-19). The server then stops reading requests, replies
 * to the requests in progress, and stops the event loop. Each phase has a timeout. The module runs
 * on the event loop's thread.
 */
#include <stdatomic.h>

#include "server/runtime/client_limits.h"

enum shutdown_phase { SHUTDOWN_NONE, SHUTDOWN_YIELDING, SHUTDOWN_DRAINING };

/* The state of a graceful shutdown. Before use, its owner must set the pointers and zero the other
 * fields. */
struct graceful_shutdown {
    struct runtime *rt;
    struct client_limits *limits;
    atomic_bool yield_wanted;
    atomic_bool stop_wanted;
    enum shutdown_phase phase;
    int64_t deadline_ms; /* when the current phase times out, on the monotonic clock */
    struct loop_timer timer;
};

/* These two functions request a leadership transfer and a shutdown, respectively. They are safe to
 * call from any thread and from a signal handler. */
void shutdown_request_yield(struct graceful_shutdown *s);
void shutdown_request_stop(struct graceful_shutdown *s);

/* Starts a requested leadership transfer, and advances the shutdown. Call it once per loop
 * iteration, after the iteration's events have been handled. */
void shutdown_turn(struct graceful_shutdown *s);
void shutdown_fini(struct graceful_shutdown *s);

#endif
