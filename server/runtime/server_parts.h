/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_SERVER_PARTS_H
#define SERVER_RUNTIME_SERVER_PARTS_H

/*
 * What a server is made of; for server*.c only. The loop thread owns all of it, but for what the
 * log and the snapshot thread hold behind their own headers.
 *
 *      server.c            clients, and the turn of the loop
 *      server_store.c      the disk: recovery, log, snapshots, and their threads
 *      server_disk.c       what replication does to the disk, and a disk that fails
 *      server_sasl.c       SASL: who may log in, and logins of clients
 *      server_zab.c        the other servers: both ports, and the core's replication actions
 *      server_split.c      two leaders
 *      server_leave.c      how it gives its role away, and how it ends
 *      server_admin.c      what administration asks: four-letter words, HTTP
 *      server_control.c    the control socket, for local commands
 *      server_http.c       the ports that speak HTTP
 *      server_audit.c      the audit log
 *      server_fill_view.c  figures for administration
 *      server_gather.c     lists for it
 *      server_show_znode.c a znode for it
 *      server_edit.c       changes that are asked for over HTTP
 *      server_backup.c     snapshots likewise
 *      server_rollback.c   a snapshot that comes likewise takes the place of the tree
 *      server_shed.c       a share of the clients is sent away likewise
 */
#include <stdatomic.h>

#include "common/thread_queue.h"
#include "common/worker.h"
#include "server/admin/http_port.h"
#include "server/admin/recent.h"
#include "server/config/config.h"
#include "server/config/config_dynamic.h"
#include "server/config/login_sections.h"
#include "server/config/membership.h"
#include "server/core/outbox.h"
#include "server/core/peer.h"
#include "server/core/second_leader.h"
#include "server/core/sync_limit.h"
#include "server/runtime/image_sender.h"
#include "server/runtime/log_sender.h"
#include "server/net/auth.h"
#include "server/net/client_port.h"
#include "server/net/election_port.h"
#include "server/net/learner_port.h"
#include "server/net/loop.h"
#include "server/net/resolver.h"
#include "server/net/sasl_thread.h"
#include "server/net/tls_terminator.h"
#include "server/net/tls_source.h"
#include "server/net/token_bucket.h"
#include "server/runtime/server.h"
#include "server/runtime/snapshotter.h"
#include "server/store/backup_tree.h"
#include "server/store/epoch_file.h"
#include "server/store/job_thread.h"
#include "server/store/log_thread.h"
#include "server/store/recovery.h"
#include "server/store/snapshot_receiver.h"
#include "server/store/store_event.h"
#include "server/store/txnlog_tail.h"

/* Of server_split.c. */
struct split_watch {
    struct quiet other_file; /* of members that count otherwise */
    struct second_leader second;
};

/* Only in an ensemble. */
struct replication {
    struct resolver *resolver;
    struct election_port election;
    struct learner_port learners;
    struct image_sender sender;
    struct log_sender log_sender;
    struct snapshot_receiver *receiver; /* NULL: no snapshot is coming in */
    int64_t receiving_link;
    int64_t receiving_zxid;
    bool is_saving;           /* the snapshot at hand is SNAP_SAVE's */
    bool is_disk_bad;         /* out of the quorum until it works again */
    int disk_pause_ms;        /* before it is tried then */
    int64_t disk_back_ms;     /* monotonic: it worked again; 0: it has not failed yet */
    bool was_read_only;       /* when that was last reported */
    bool is_failure_untold;   /* DISK_FAILED is to be told once the step is over */
    int64_t role_since_ms;    /* monotonic */
    struct loop_timer lonely; /* set while it looks for a leader, or leads others */
    struct split_watch split;
    struct quiet unreadable;  /* votes */
    struct quiet unrelated;   /* databases */
};

/* SIGTERM: a leader hands over, then clients get their answers, then the loop ends. */
enum leave_phase { LEAVE_NOT, LEAVE_YIELDING, LEAVE_ANSWERING };

struct leave {
    atomic_bool yield_wanted; /* by any thread, or a signal handler */
    atomic_bool stop_wanted;
    enum leave_phase phase;
    int64_t deadline_ms; /* monotonic, of the phase */
    struct loop_timer timer;
};

/* A question whose lists are being copied. */
struct gathering {
    struct question *question; /* NULL: none is */
    int stage;                 /* the table at hand */
    struct htable_walk walk;   /* through it */
    int32_t budget;            /* of this turn, in entries */
    int32_t tick_ms;
    struct buf path;           /* scratch */
};

/* A port that speaks HTTP. */
struct http_entrance {
    struct http_port *http;  /* NULL: not wanted, or not to be had */
    struct tls_terminator *front; /* NULL: it speaks plain HTTP alone */
};

enum { HTTP_ADMIN, HTTP_METRICS, HTTP_METRICS_BY_TLS, HTTP_ENTRANCES };

struct admin {
    struct worker worker;        /* the admin thread */
    struct thread_queue answers; /* to four-letter words, from it */
    struct loop_io answers_io;
    struct thread_queue questions; /* of HTTP */
    struct loop_io questions_io;
    struct http_entrance http[HTTP_ENTRANCES];
    struct queue_item *waiting; /* questions; a chain, oldest first */
    struct queue_item **last_waiting;
    struct gathering gathering;
    struct list edits;  /* under way */
    struct list backups; /* that wait for their snapshot */
    struct question *rollback; /* the one under way; NULL: none is */
    int64_t rollback_ms;       /* monotonic: it began */
    int64_t trace_mask; /* `stmk` */
    struct recent recent;
    struct control_port *control; /* NULL: there is no socket */
};

struct audit {
    char *user;       /* of this process */
    struct buf lines; /* of this turn */
    atomic_size_t waiting_bytes; /* with the admin thread */
};

/* What was said about limits, and when. */
struct limit_reports {
    int64_t sessions_refused;
    int64_t watches_refused;
    int64_t clients_ahead;
    struct quiet ahead;
    struct quiet sessions;
    struct quiet watches;
    struct quiet quota;
};

/* Logins by SASL. */
struct sasl_logins {
    bool is_open;                 /* there are threads */
    struct sasl_thread accepting; /* logins here */
    struct sasl_thread connecting; /* ours at other servers */
    struct login_sections known;  /* who may log in, and who we are elsewhere; clients without a service: none may */
    struct list unfinished;       /* of clients; struct client_login.by_age, oldest first */
    struct loop_timer timer;      /* of the oldest */
    struct quorum_auth_config between; /* servers */
    struct quiet told[2];         /* of between */
};

struct server {
    const struct config *cfg; /* borrowed */
    struct membership membership;
    struct loop loop;
    struct tls_source client_tls; /* open if clients may come by TLS */
    struct tls_source quorum_tls; /* open if servers may */
    struct client_port port;
    struct loop_timer tick;
    int64_t expiry_at_ms;            /* the sessions want a tick then */
    uint64_t seed;
    struct recovery recovered;       /* owns the tree and the names of the directories */
    struct peer *peer;
    struct outbox outbox;
    struct log_thread *log;   /* NULL: with a job, or the disk fails */
    struct snap_thread *snap; /* likewise */
    struct snapshotter snapshotter;
    struct job_thread *jobs;
    int32_t disk_jobs; /* on their way, of those that take log and snap over */
    bool is_stopping;  /* nothing is begun any more */
    struct thread_queue store_events; /* struct store_event, from the three threads */
    struct loop_io store_events_io;
    struct loop_timer snapshot_slice; /* the next one is due */
    struct loop_timer disk_retry;     /* while the disk fails */
    struct loop_timer sync_tick;      /* set while the log has something to sync: the next tick */
    struct sync_limit sync_limit;     /* until a sync takes too long */
    int64_t log_bytes;                /* logged since the last snapshot */
    struct replication replication;
    struct leave leave;
    struct admin admin;
    struct audit audit;
    struct list paused;              /* struct client.paused */
    struct limit_reports limit_reports;
    struct token_bucket connects;
    struct auth_options auth;
    struct sasl_logins sasl;
    struct buf enforced_schemes;     /* for the core, which borrows it */
    int32_t enforced_scheme_count;
    int64_t start_ms;                /* monotonic */
    int failure;                     /* -errno that ends the service, or 0 */
    atomic_bool snapshot_wanted;     /* by any thread, or a signal handler */
    struct server_counters {
        int64_t connect_requests;
        int64_t connects_refused; /* by the token bucket */
        int64_t revalidate_requests;
        int64_t oversized; /* requests that were too large to be read */
        int64_t auth_failed;
        int64_t snapshot_errors; /* of those that were asked for over HTTP */
        int64_t rollbacks_refused; /* since there was one */
        int64_t rollback_errors;
        struct summary rollbacks_ms;
        struct summary starts_ms; /* from the files to the tree: one, as the next two at most */
        struct summary starts_snapshot_ms;
        struct summary starts_txns; /* how many were replayed */
        struct summary fsyncs_us;
        struct summary fsyncs_txns; /* how many shared one */
        int64_t fsync_slow_count;
        int64_t looked; /* times that it had no leader */
        int64_t looking_since_ms; /* monotonic, of the last of them */
        struct summary elections_ms;
        struct summary joins_ms; /* from the end of an election to serving as a learner */
    } counters;
};

static inline bool server_is_alone(const struct server *s)
{
    return s->membership.is_alone;
}

/* ---- server.c ---- */

/* One event through the core. */
void server_step(struct server *s, struct peer_event *ev);
/* The server cannot go on; an ERROR line has said why. */
void server_fail(struct server *s, int err);
/* Reads the certificates for clients, if that has not been done. 0, or -EINVAL after an ERROR line. */
int server_open_client_tls(struct server *s);

/* ---- server_limits.c: who is not read from for a while, and what is said about limits ---- */

/* Reads nothing more from it, until server_limits_turn finds that the server is no longer busy. */
void server_pause_client(struct server *s, struct client *c);
/* Once a turn. */
void server_limits_turn(struct server *s);
/* A frame of it was taken. */
void server_limits_taken(struct server *s, struct client_conn *conn);
/* It was sent something. */
void server_limits_answered(const struct client *c);
/* Once a turn: a soft limit of a quota may have been exceeded. */
void server_limits_tell_quota(struct server *s);

/* ---- server_sasl.c ---- */

/* Reads who may log in, if zoo.cfg names a JAAS file. 0, or -errno after an ERROR line. */
int server_sasl_start(struct server *s);
/* The connections are gone. */
void server_sasl_stop(struct server *s);
/* A token of a login, which is answered by a PEER_CLIENT_SASL. */
void server_sasl_on_token(struct server *s, struct client *c, int32_t xid, struct wire *w);
/* Its connection is gone. */
void server_sasl_on_close(struct client *c);

/* ---- server_leave.c ---- */

/* Once a turn, after everything that happened in it. */
void server_leave_turn(struct server *s);
void server_leave_fini(struct server *s);

/* ---- server_store.c ---- */

/* What the disk has; see recovery.h. */
struct store_state {
    struct recovery recovered;
    struct epochs epochs;
    struct history_tail tail;
};

/* Reads the data directory. 0, or -errno after an ERROR line. */
int server_store_recover(struct server *s);
/* What else a member needs of it; free the tail's entries. r: what was recovered. The same. */
int server_store_read_epochs_and_tail(const struct server *s, const struct recovery *r,
                                      struct epochs *epochs, struct history_tail *tail);
/* All of it, while the threads are ended; alone without what only members need. Any thread; the same. */
int server_store_read_state(const struct server *s, struct store_state *state);
void store_state_fini(struct store_state *state);
/* Each member's own configuration, as a znode. */
void server_store_set_config_node(const struct server *s, struct data_tree *tree);
/* Twice jute.maxbuffer: what every peer can read. */
size_t server_entry_bytes_max(const struct server *s);
/* The threads of log, snapshots and jobs, and the queue of their events. */
int server_store_start(struct server *s);
/* Log and snapshots again, the log behind last_zxid. 0 or -errno. */
int server_store_start_threads(struct server *s, int64_t last_zxid);
/* The log has had something to sync for a tick. */
void server_store_on_sync_tick(void *arg);
/* What is on its way to the disk arrives there. */
void server_store_stop(struct server *s);
/* What the threads have reported. */
void server_store_take_events(struct server *s);
/* What the core wants logged, once a turn. */
void server_store_carry_out_log(struct server *s);
/* Begins a snapshot that is due, takes a slice of one that is being made. True: there is more to do
 * at once. */
bool server_store_turn(struct server *s);

/* ---- server_disk.c ---- */

/* A failure ends a server alone; a member leaves the quorum until its disk works again. */
void server_disk_failed(struct server *s, int err, const char *what);
/* Done when they return. */
void server_disk_save_accepted_epoch(struct server *s, int64_t epoch);
void server_disk_save_current_epoch(struct server *s, int64_t epoch);
/* The rest of the disk's part of the core's actions: begun here, done on the job thread; the event
 * that follows says so. */
void server_disk_truncate(struct server *s, int64_t zxid);
void server_disk_reload(struct server *s);
void server_disk_discard(struct server *s);
/* The tree that came as SNAP is durable as snapshot.<zxid>: the log begins anew behind it. */
void server_disk_begin_anew(struct server *s, int64_t zxid);
/* Alone: a new history begins with the tree of this backup, which is taken. What was there is kept for a week, and no client is
 * served until server_rollback_ended is called. */
void server_disk_roll_back(struct server *s, const struct backup_tree *backup);
/* Another tree takes the place of the one at hand; takes both. */
void server_disk_install(struct server *s, struct data_tree *tree, struct saved_session *sessions,
                         size_t session_count);
/* The snapshot that is being made, if any, is of no use. */
void server_disk_abandon_snapshot(struct server *s);
/* The core knows that the disk has failed: nothing is written, and it is tried again from time to
 * time. */
void server_disk_suspend(struct server *s);
void server_disk_try_to_resume(struct server *s);

/* ---- server_zab.c; none is called alone, but for the first three, which do nothing then ---- */

/* Listens on the election port from here on; before the peer starts. 0 or -errno after an ERROR
 * line. */
int server_zab_start(struct server *s);
void server_zab_stop(struct server *s);
/* Once a turn: links that went down, pieces of a snapshot for a learner. True: more to do at once.
 */
bool server_zab_turn(struct server *s);
/* Once a turn, last: everything leaves. */
void server_zab_flush(struct server *s);
/* Carries out PEER_DO_ZAB. */
void server_zab_on_action(struct server *s, const struct zab *z, const struct zab_action *a);
/* What an action of the last step has led to. */
void server_zab_after_step(struct server *s);
void server_zab_snap_saved(struct server *s);

/* ---- server_split.c ---- */

/* Asks the voters that do not follow this leader whom they do; the answers are votes. */
void server_split_ask_absent(struct server *s);
/* Tells of two leaders, and of members that could have them. Before the core hears of it. */
void server_split_on_vote(struct server *s, int64_t sid, const struct notification *n);

/* ---- server_admin.c ---- */

/* The admin thread and what leads to it. 0 or -errno. */
int server_admin_start(struct server *s);
/* What was asked is answered as far as that can be done at once. The connections are still there. */
void server_admin_stop(struct server *s);
/* The first bytes of a connection, at least four. True: they are a word, and the connection has its answer or
 * will get it (client_conn_ops.on_word). */
bool server_admin_on_word(struct server *s, struct client_conn *conn, const uint8_t *bytes,
                          size_t len);
/* Takes q, which is answered in its turn. */
void server_admin_ask(struct server *s, struct question *q);
/* Once a turn: some of what questions need. True: there is more to do at once. */
bool server_admin_turn(struct server *s);

/* ---- server_http.c ---- */

/* Opens the ports that speak HTTP. 0, also if one cannot listen, which a WARN line says; -EINVAL after an ERROR line: one
 * was to speak TLS and cannot. */
int server_http_start(struct server *s);
void server_http_stop(struct server *s);

/* ---- server_audit.c ---- */

/* Carries out PEER_DO_AUDIT_WRITE. */
void server_audit_write(struct server *s, const struct client *c, const struct pending *request,
                        const struct apply_result *result);
/* Carries out PEER_DO_AUDIT_SESSION_END. */
void server_audit_session_end(struct server *s, int64_t session_id);
/* With the admin thread there. */
void server_audit_start(struct server *s);
void server_audit_stop(struct server *s);
/* Once a turn: hands the lines over. */
void server_audit_turn(struct server *s);
/* They are not written as fast as they come. */
bool server_audit_is_full(const struct server *s);

/* ---- server_fill_view.c ---- */

/* The figures that administration shows. Strings are borrowed. */
void server_fill_view(struct server *s, struct server_view *view);

/* ---- server_gather.c ---- */

/* What q wants: copied by gathering_step, which returns false when all is there. */
void gathering_begin(struct server *s, struct gathering *g, struct question *q);
bool gathering_step(const struct server *s, struct gathering *g);

/* ---- server_show_znode.c ---- */

/* Answers what v asks. */
void server_show_znode(const struct server *s, struct znode_view *v);
/* The ids that a user of the scheme digest proves, none if he is NULL; they are in bytes, which was
 * empty. */
struct vec server_identify(const struct server *s, const char *user, const char *password,
                           struct buf *bytes);

/* ---- server_edit.c ---- */

/* Whether admin.editors names one of them. */
bool server_is_editor(const struct server *s, struct vec ids);
/* Takes q, which has an edit. */
void server_edit_begin(struct server *s, struct question *q);
/* Nobody waits any more for what is under way. */
void server_edit_stop(struct server *s);

/* ---- server_shed.c ---- */

/* Takes q, which has a shed. */
void server_shed(struct server *s, struct question *q);

/* ---- server_rollback.c ---- */

/* Takes q, which has a rollback. */
void server_rollback_begin(struct server *s, struct question *q);
/* What server_disk_roll_back has come to: the tree is at zxid; 0: the server ends. reason: why it is not the snapshot's, static
 * text; NULL: it is. */
void server_rollback_ended(struct server *s, int64_t zxid, const char *reason);

/* ---- server_backup.c ---- */

/* The super user, or who is named in the root's ACL with all permissions; that everybody has them, as in a new tree, does
 * not count. */
bool server_may_do_all(const struct server *s, const struct admin_credentials *asker);
/* Takes q, which has a backup. */
void server_backup_begin(struct server *s, struct question *q);
/* There is a snapshot; or there will be none, and error is the -errno. */
void server_backup_written(struct server *s, int64_t zxid, int error);

#endif
