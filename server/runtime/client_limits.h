/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_CLIENT_LIMITS_H
#define SERVER_RUNTIME_CLIENT_LIMITS_H

/*
 * Applies backpressure to clients. The module stops reading from clients while the server, or a
 * single client, has too many outstanding requests. It reports to the server's state machine (the
 * core) how much memory is available for replies. It also writes rate-limited log messages when the
 * core hits a limit on sessions, watches or quotas. Call these functions on the event loop's
 * thread.
 */
#include "server/runtime/admin/admin.h"
#include "server/runtime/storage/storage.h"

/* The state of client backpressure. Before use, its owner must set the pointers, initialize the
 * list `paused`, and zero the other fields. */
struct client_limits {
    struct runtime *rt;
    const struct storage *storage; /* used to check the backlog of the transaction log */
    const struct admin *admin;     /* used to check the backlog of the audit log */
    struct list paused;            /* clients whose input is paused, linked through client.paused */
    bool is_draining;
    /* The values of the refusal counters when they were last checked, and the rate limits for the
     * log messages about these refusals. */
    struct limit_reports {
        int64_t sessions_refused;
        int64_t watches_refused;
        int64_t clients_ahead;
        int64_t replies_refused;
        struct quiet ahead;
        struct quiet replies;
        struct quiet sessions;
        struct quiet watches;
        struct quiet quota;
        struct quiet oversized;
    } reports;
};

extern const struct reply_limits client_limits_replies;

/* Reports to the server's state machine how many bytes it may use for large replies. The state
 * machine then answers read requests that it had deferred. Call this function once per iteration of
 * the event loop. */
void client_limits_grant_room(struct client_limits *s);
/* Returns true if read requests are still deferred although memory is now available for their
 * replies. The next iteration of the event loop can answer them. */
bool client_limits_has_replies_due(const struct client_limits *s);
/* Stops reading from conn if that client has too many outstanding requests, or if it has any while
 * the whole server is busy. Also stops reading during shutdown, and logs any limits that were hit.
 * Call this function after each frame from conn has been handled. */
void client_limits_on_request(struct client_limits *s, struct client_conn *conn);
/* Resumes reading from the client c if its backlog has shrunk enough. Call it after sending replies
 * to c. */
void client_limits_on_reply(const struct client *c);
/* Resumes reading from the paused clients if the server is no longer busy, and is not shutting
 * down. Call it once per loop iteration. */
void client_limits_turn(struct client_limits *s);
/* Logs a warning if a write has exceeded a soft quota. Call it once per loop iteration. */
void client_limits_log_quota(struct client_limits *s);
/* Logs the refusal of a request that exceeds jute.maxbuffer. */
void client_limits_log_oversized(struct client_limits *s, const struct client_conn *conn,
                                 int32_t request_bytes);
/* Permanently stops reading from all clients, because the server is shutting down. */
void client_limits_drain(struct client_limits *s);

#endif
