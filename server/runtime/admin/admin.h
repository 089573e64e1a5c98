/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_ADMIN_ADMIN_H
#define SERVER_RUNTIME_ADMIN_ADMIN_H

/*
 * Serves four-letter words, the HTTP ports and the control socket, and writes the audit log. For
 * each request (struct question), the event loop copies the necessary data from the other modules.
 * The admin thread then formats the reply with the code in server/admin. Call these functions on
 * the event loop's thread.
 */
#include <stdatomic.h>

#include "common/thread_queue.h"
#include "common/worker.h"
#include "server/admin/http_port.h"
#include "server/admin/recent.h"
#include "server/net/tls_terminator.h"
#include "server/runtime/replication/replication.h"
#include "server/runtime/storage/storage.h"

/* The progress of copying lists of server state, such as sessions or watches, for an admin request.
 * The copying is spread over several iterations of the event loop. */
struct admin;

struct list_copy {
    struct question *question; /* the request being served, or NULL if there is none */
    int stage;                 /* which table is being copied */
    struct htable_walk walk;   /* the position in the table that is being copied */
    int32_t budget;            /* how many more entries may be copied in this loop iteration */
    int32_t tick_ms;
    struct buf path; /* a temporary buffer for znode paths */
    const struct admin *admin;
    struct vec ids; /* of the question's visitor; they point into id_bytes */
    struct buf id_bytes;
};

struct http_listener {
    struct http_port *http;     /* NULL if the port is disabled or could not be opened */
    struct tls_terminator *tls; /* NULL if the port serves only plain HTTP */
};

enum { HTTP_ADMIN, HTTP_METRICS, HTTP_METRICS_BY_TLS, HTTP_LISTENERS };

struct audit {
    char *user;                  /* the name of the user that runs this process */
    struct buf lines;            /* the audit lines of the current loop iteration */
    atomic_size_t waiting_bytes; /* the size of the lines that are queued for the admin thread */
};

struct admin {
    struct runtime *rt;
    struct storage *storage;
    struct replication *replication;
    struct worker worker;        /* the admin thread */
    struct thread_queue answers; /* the admin thread's replies to four-letter words */
    struct loop_io answers_io;
    struct thread_queue questions; /* requests from the HTTP threads */
    struct loop_io questions_io;
    struct http_listener http[HTTP_LISTENERS];
    struct control_port *control; /* NULL if the server has no control socket */
    struct queue_item *waiting;   /* the requests that wait to be served, oldest first */
    struct queue_item **last_waiting;
    struct list_copy copy;
    struct list edits;        /* znode writes of admin requests that are in progress */
    struct list backups;      /* backup requests that are waiting for their snapshot */
    struct question *restore; /* the restore request in progress, or NULL */
    int64_t restore_began_ms; /* when the restore began, on the monotonic clock */
    int64_t trace_mask;       /* the trace mask that the four-letter word `stmk` sets */
    struct recent recent;
    struct audit audit;
    struct admin_stats {
        int64_t snapshot_errors;  /* failures of snapshots that were requested over HTTP */
        int64_t restores_refused; /* restores refused because another restore was in progress */
        int64_t restore_errors;
        struct summary restores_ms;
    } stats;
};

void admin_init(struct admin *admin, struct runtime *rt, struct storage *storage,
                struct replication *replication);
/* Starts the admin thread and opens the admin ports. Returns 0 or -errno. */
int admin_start(struct admin *admin);
/* Replies to pending requests without waiting for their results. Call it before the client port
 * closes. */
void admin_stop(struct admin *admin);
/* Advances the pending admin requests. Call it once per loop iteration. Returns true if more work
 * is ready. */
bool admin_turn(struct admin *admin);
/* Examines the first bytes of a client connection. The caller must pass at least four bytes.
 * Returns true if they are a four-letter word, in which case the reply has been written or will be
 * written later. This function implements the callback client_conn_ops.on_word. */
bool admin_on_word(struct admin *admin, struct client_conn *conn, const uint8_t *bytes, size_t len);

/* These two functions handle the callbacks of struct storage_ops. They may be called at any time
 * after admin_init, even after admin_stop. */
void admin_on_snapshot(struct admin *admin, int64_t zxid, int error);
void admin_on_restored(struct admin *admin, int64_t zxid, const char *reason);

/* These two functions write the audit lines for the actions PEER_DO_AUDIT_WRITE and
 * PEER_DO_AUDIT_SESSION_END. */
void audit_log_write(struct admin *admin, const struct client *c, const struct pending *request,
                     const struct apply_result *result);
void audit_log_session_end(struct admin *admin, int64_t session_id, int64_t zxid);
/* Passes the new audit lines to the admin thread. Call it once per loop iteration. */
void audit_log_turn(struct admin *admin);
/* Returns true if the backlog of unwritten audit lines exceeds its limit. */
bool audit_log_is_full(const struct admin *admin);

#endif
