/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_LISTS_H
#define SERVER_ADMIN_LISTS_H

/*
 * Copies of what grows with the number of clients: connections, sessions, ephemerals, watches. The
 * loop copies them in slices, so each list shows a span of time rather than a moment; then they
 * belong to whoever formats them, and sorting is done there. Any thread, one at a time.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/proto/wire.h"

/* Which ones an answer needs. */
enum list_kind {
    LIST_CONNECTIONS = 1,
    LIST_SESSIONS = 2,
    LIST_EPHEMERALS = 4,
    LIST_WATCHES = 8, /* those that Apache counts as data watches */
    LIST_DIGESTS = 16,
    LIST_LEARNERS = 32, /* a leader's */
    LIST_RECENT = 64,
    LIST_MEMBERS = 128,
};

/* One client connection. */
struct connection_view {
    char address[96];   /* Java's form: 127.0.0.1:4000, [0:0:0:0:0:0:0:1]:4000 */
    bool is_secure;     /* by TLS */
    bool is_reading;    /* requests are read from it, that is, it is not throttled */
    int64_t expires_ms; /* monotonic; closed then if nothing comes from it */
    int64_t queued;     /* requests in process */
    int64_t received;
    int64_t sent;
    int64_t session_id;  /* 0: none yet, and the fields below say nothing */
    const char *last_op; /* static; four letters or more, "PING"; "NA" if there was none */
    int64_t established_wall_ms;
    int32_t session_timeout_ms;
    int64_t last_cxid; /* < 0: none yet */
    int64_t last_zxid;
    int64_t last_response_ms; /* monotonic */
    int64_t latency_ms_last;
    int64_t latency_ms_min;
    int64_t latency_ms_max;
    int64_t latency_ms_avg;
};

struct session_view {
    int64_t id;
    int32_t timeout_ms;
    bool is_local;
    int64_t expires_ms; /* monotonic */
};

/* A server that follows this one. */
struct learner_view {
    int64_t sid;
    bool is_observer;
    bool is_synced;
    int64_t queued_bytes; /* on their way to it */
};

/* How a member is, as far as this server knows. */
struct member_view {
    int64_t sid;
    const char *state; /* "serving", "looking", "syncing", "connected" (it is there) or "away" */
};

/* A path that a session has something to do with: its ephemeral, or one that it watches. */
struct session_path {
    int64_t session_id;
    struct slice path;
};

/* Each with its paths' bytes behind it. */
struct path_list {
    struct buf bytes;
    size_t count;
};

struct server_lists {
    int64_t now_ms;         /* monotonic, when they were copied, and ... */
    int64_t wall_ms;        /* ... since 1970 */
    struct buf connections; /* struct connection_view */
    struct buf sessions;    /* struct session_view */
    struct buf digests;     /* struct zxid_digest, oldest first */
    struct buf learners;    /* struct learner_view */
    struct buf members;     /* struct member_view */
    struct buf recent;      /* struct recent_sample, oldest first */
    struct path_list ephemerals;
    struct path_list watches;
};

void server_lists_fini(struct server_lists *lists);

void path_list_add(struct path_list *list, int64_t session_id, struct slice path);

enum path_order { BY_SESSION, BY_PATH };
/* The list in order, then by the other one. Free the array; the paths are in the list. */
struct session_path *path_list_sort(const struct path_list *list, enum path_order order);

static inline size_t server_lists_connection_count(const struct server_lists *lists)
{
    return lists->connections.len / sizeof(struct connection_view);
}
static inline size_t server_lists_session_count(const struct server_lists *lists)
{
    return lists->sessions.len / sizeof(struct session_view);
}

#endif
