/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_ADMIN_ADMIN_H
#define SERVER_RUNTIME_ADMIN_ADMIN_H

/*
 * Serves four-letter words, the HTTP ports and the control socket, and writes the audit log. The loop copies what a request
 * (struct question) needs from the other modules; the admin thread formats the reply with server/admin. Loop thread.
 */
#include <stdatomic.h>

#include "common/thread_queue.h"
#include "common/worker.h"
#include "server/admin/http_port.h"
#include "server/admin/recent.h"
#include "server/net/tls_terminator.h"
#include "server/runtime/replication/replication.h"
#include "server/runtime/storage/storage.h"

/* The request whose lists are being copied. */
struct list_copy {
    struct question *question; /* NULL: none */
    int stage;                 /* the current table */
    struct htable_walk walk;   /* the position in it */
    int32_t budget;            /* entries left in this iteration */
    int32_t tick_ms;
    struct buf path; /* scratch */
};

struct http_listener {
    struct http_port *http;     /* NULL: disabled, or it could not listen */
    struct tls_terminator *tls; /* NULL: plain HTTP only */
};

enum { HTTP_ADMIN, HTTP_METRICS, HTTP_METRICS_BY_TLS, HTTP_LISTENERS };

struct audit {
    char *user;                  /* of this process */
    struct buf lines;            /* of this iteration */
    atomic_size_t waiting_bytes; /* queued for the admin thread */
};

struct admin {
    struct runtime *rt;
    struct storage *storage;
    struct replication *replication;
    struct worker worker;        /* the admin thread */
    struct thread_queue answers; /* its replies to four-letter words */
    struct loop_io answers_io;
    struct thread_queue questions; /* requests from the HTTP threads */
    struct loop_io questions_io;
    struct http_listener http[HTTP_LISTENERS];
    struct control_port *control; /* NULL: there is no socket */
    struct queue_item *waiting;   /* requests, oldest first */
    struct queue_item **last_waiting;
    struct list_copy copy;
    struct list edits;        /* writes in progress */
    struct list backups;      /* waiting for their snapshot */
    struct question *restore; /* in progress, or NULL */
    int64_t restore_began_ms; /* monotonic */
    int64_t trace_mask;       /* `stmk` */
    struct recent recent;
    struct audit audit;
    struct admin_stats {
        int64_t snapshot_errors;  /* of those requested over HTTP */
        int64_t restores_refused; /* because one was in progress */
        int64_t restore_errors;
        struct summary restores_ms;
    } stats;
};

void admin_init(struct admin *admin, struct runtime *rt, struct storage *storage,
                struct replication *replication);
/* Starts the admin thread and opens the ports. 0 or -errno. */
int admin_start(struct admin *admin);
/* Replies to pending requests without waiting for their results. Call it before the client port closes. */
void admin_stop(struct admin *admin);
/* Once per iteration: advances the pending requests. True: more work is ready. */
bool admin_turn(struct admin *admin);
/* The first bytes of a client connection, at least four. True: they are a four-letter word, and the reply is written or will
 * be (client_conn_ops.on_word). */
bool admin_on_word(struct admin *admin, struct client_conn *conn, const uint8_t *bytes, size_t len);

/* For struct storage_ops. Valid from admin_init on, also after admin_stop. */
void admin_on_snapshot(struct admin *admin, int64_t zxid, int error);
void admin_on_restored(struct admin *admin, int64_t zxid, const char *reason);

/* Execute PEER_DO_AUDIT_WRITE and PEER_DO_AUDIT_SESSION_END. */
void audit_log_write(struct admin *admin, const struct client *c, const struct pending *request,
                     const struct apply_result *result);
void audit_log_session_end(struct admin *admin, int64_t session_id, int64_t zxid);
/* Once per iteration: passes the new lines to the admin thread. */
void audit_log_turn(struct admin *admin);
/* The backlog of unwritten lines is at its limit. */
bool audit_log_is_full(const struct admin *admin);

#endif
