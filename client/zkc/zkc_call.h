/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_CALL_H
#define CLIENT_ZKC_ZKC_CALL_H

/*
 * The calls of zkc.h from their making to their answer; private to zkc*.c. A call is in exactly one list, which
 * says who answers it:
 *
 *      parked     the I/O thread sends it, once there is a connection, or the keeper says that
 *                 it is late
 *      throttled  as parked, but only after a pause: see struct zkc_throttle
 *      in_flight  libzookeeper's completion, or the keeper if it is late
 *      abandoned  nobody: it was late; its completion only frees it
 *      withdrawn  the keeper
 *
 * The I/O thread needs the lock for every reply, so nobody searches these lists. A call with a deadline is also in timed or
 * overdue, a parked change is in errands, and at most ZKC_BATCH calls are handled without releasing the lock.
 */
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/htable.h"
#include "common/list.h"
#include "client/base/txn_size.h"
#include "client/libzookeeper/acl_pins.h"
#include "client/zkc/zkc.h"
#include "client/zkc/zkc_anchors.h"
#include "client/zkc/zkc_dial.h"
#include "client/zkc/zkc_emulation.h"
#include "client/zkc/zkc_lost_changes.h"
#include "client/zkc/zkc_io.h"
#include "client/zkc/zkc_read_only.h"
#include "client/zkc/zkc_trees.h"
#include "client/zkc/zkc_trial.h"
#include "client/zkc/zkc_txn_limit.h"
#include "client/zkc/zkc_watches.h"

enum zkc_op {
    ZKC_OP_GET,
    ZKC_OP_EXISTS,
    ZKC_OP_CHILDREN,
    ZKC_OP_GET_ACL,
    ZKC_OP_SET,
    ZKC_OP_SET_ACL,
    ZKC_OP_CREATE,
    ZKC_OP_DELETE,
    ZKC_OP_MULTI,
    ZKC_OP_UNWATCH,
    ZKC_OP_TREE, /* requests that libzookeeper does not know: zkc_trees.h */
    ZKC_OP_COUNT,
};

enum { ZKC_BATCH = 64 };

struct zkc_timer;

/*
 * A request that the server has throttled was not applied, and is sent again. Callers pipeline requests and rely on their
 * order. So nothing else is sent meanwhile, and the reads that were sent after it are repeated after it. A later write may have
 * been applied already. If its path is the same, or an ancestor or a descendant, the throttled write has lost its place: it
 * fails with ZCONNECTIONLOSS, and its caller reads back and decides.
 */
struct zkc_throttle {
    struct list calls; /* in the order in which they were sent; they count as parked */
    bool has_writes;   /* there may be some among them */
    int pause_ms;      /* the last one; 0: the server has served a call since */
    int64_t resume_ms; /* monotonic */
};

struct zkc {
    const struct zkc_options *options; /* borrowed */
    struct ACL_vector acl;             /* owned; of what is created; empty: the open ACL */
    struct zkc_callbacks callbacks;
    pthread_mutex_t lock; /* a leaf */
    pthread_cond_t wake;  /* of the keeper */
    pthread_t keeper;
    bool keeper_runs;
    zhandle_t *zh; /* by lock and zkc_io.h; NULL while a session is being replaced */
    struct zkc_io io;
    struct zkc_dial dial; /* the I/O thread's */
    struct zkc_trees trees;
    struct zkc_trial trial;
    struct zkc_txn_limit txn_limit;
    struct zkc_watches watches;
    struct acl_pins pins;
    struct zkc_throttle throttle;          /* by lock */
    uint64_t probed_connection;            /* by lock; see zkc_call_send_pins_locked */
    struct zkc_refusal refusal;            /* the I/O thread's */
    struct zkc_read_only read_only_server; /* the I/O thread's */
    char trouble[512];          /* by lock; what is wrong with the servers; "" while connected */
    char server[64];            /* by lock; that we are, or were last, connected with */
    clientid_t client_id;       /* by lock; of the last connected session */
    _Atomic int64_t session_id; /* changed by lock; the number in that */
    bool closing;               /* by lock: events of the handle do not count any more */
    atomic_bool connected;      /* changed by lock */
    atomic_bool read_only;      /* changed by lock */
    atomic_bool offline;        /* changed by lock */
    bool auth_refused;          /* by lock: an identity, at the last try */
    bool doubtful;              /* by lock */
    atomic_int timeout_ms;      /* changed by lock; negotiated */
    bool reopen;                /* by lock: the session is beyond repair */
    bool resumes_session;       /* by lock: the next handle continues client_id */
    bool keeps_session;         /* by lock: closing the handle does not end it */
    bool has_no_watches;        /* by lock: the next connection restores none */
    bool needs_sync;            /* by lock: before the next call */
    int open_error;             /* by lock: why there is no handle, 0 or -errno; told once */
    bool stopping;              /* by lock */
    _Atomic int64_t lost_ms;    /* changed by lock: monotonic time when the connection went away */
    _Atomic int64_t heard_ms;   /* monotonic, of the last packet in a session, or of the start */
    struct zkc_lost_changes history; /* by lock */
    struct zkc_anchors anchors;    /* by lock */
    uint64_t connections;          /* by lock */
    int64_t asked_ms;              /* by lock: monotonic, of the last call or ping that was sent */
    int64_t answered_ms;           /* by lock: monotonic, of the last answer to a call */
    _Atomic int64_t lease_ms;      /* changed by lock: monotonic, when leases last rose from 0 */
    int64_t last_lease_ms;         /* by lock: monotonic, when leases last rose */
    zoo_op_result_t check_result;  /* libzookeeper writes it, and nothing reads it */
    atomic_uint quota_changes;     /* see zkc_quotas.h */
    atomic_uint leases;            /* calls with is_lease that have not been freed */
    uint64_t expiries;             /* by lock */
    struct list parked;            /* by lock: calls not handed over yet */
    struct list in_flight;         /* by lock: calls that libzookeeper has */
    struct list abandoned;    /* by lock: those among them that have been answered without it */
    struct list withdrawn;    /* by lock: called back before they were sent */
    struct list timed;        /* by lock: parked or in flight, earliest deadline first */
    struct list overdue;      /* by lock: in flight, and past their deadline */
    struct htable errands;    /* by lock: parked calls that can be withdrawn */
    struct zkc_timer *timers; /* by lock; owned: a binary heap, earliest first */
    size_t timer_count;       /* by lock */
    size_t timer_cap;         /* by lock */
    uint64_t timers_started;  /* by lock */
    size_t parked_count;      /* by lock */
    size_t in_flight_count;   /* by lock */
    size_t writes_in_flight;  /* by lock */
    uint64_t requests[ZKC_OP_COUNT]; /* by lock */
};

/* What one step of a multi refers to. */
struct zkc_step_copy {
    char *path;            /* owned */
    void *data;            /* owned */
    char *made;            /* owned; buffer for the path of a create */
    struct ACL_vector acl; /* owned; empty: that of new znodes */
    struct Stat stat;
};

/* The steps of a multi, in the form that the library wants. */
struct zkc_steps {
    int count;
    zoo_op_t *ops;                /* owned */
    zoo_op_result_t *results;     /* owned */
    struct zkc_step_copy *copies; /* owned */
    const char *unrooted;         /* the path of the step with ignores_chroot, or NULL */
};

struct zkc_call {
    struct list link;       /* in one of zkc's lists */
    struct list timed_link; /* in timed or overdue, or alone */
    struct hlink by_errand; /* in errands */
    bool is_parked;
    bool is_lease; /* see struct zkc_step */
    bool is_trial; /* when it was sent, as the next: zkc_features.h */
    bool is_emulated;
    bool is_too_large; /* zkc_txn_limit.h has refused it */
    struct zkc_emulation emulation;
    struct txn_size txn_size;
    struct zkc *zkc;
    enum zkc_op op;
    unsigned flags;
    char *path; /* owned */
    void *data; /* owned; NULL is null data */
    int len;
    int version;
    int mode;                /* of a create; of an unwatch ZooWatcherType; of a tree the request */
    int64_t ttl_ms;          /* of a create; -1: none */
    uint64_t connection;     /* of a tree: that it is for */
    unsigned refusals;       /* trees.refusals when its setWatches was sent */
    int64_t watched_zxid;    /* trees.heard_zxid at that time */
    bool follows_watches;    /* it is a getACL whose setWatches has been sent */
    bool is_covered;         /* by the watch of a tree, when it was sent */
    bool is_for_entries;     /* of a tree: no read relies on its watch (zkc_watch_entries) */
    struct ACL_vector acl;   /* owned; ZKC_OP_SET_ACL only */
    struct zkc_steps *steps; /* owned; ZKC_OP_MULTI only */
    int64_t deadline_ms;     /* monotonic; INT64_MAX: none */
    uint64_t errand;         /* see zkc_withdraw */
    zkc_done_fn done;
    void *arg;
};

/* Without data, of any version. */
struct zkc_call *zkc_call_new(struct zkc *z, enum zkc_op op, const char *path, unsigned flags,
                              zkc_done_fn done, void *arg);
/* Reads can be repeated. */
bool zkc_call_is_read(const struct zkc_call *call);
bool zkc_call_is_write(const struct zkc_call *call);
/* Whether it is a getACL with ZKC_WATCH, a request that cannot set a watch itself. */
bool zkc_call_is_watching_acl(const struct zkc_call *call);
/* The server, or the library before it has sent the request, says by this that the session is the matter, or the
 * connection, not the request. */
bool zkc_is_lost(int rc);
/* How long a call with a deadline waits. */
int zkc_wait_ms(const struct zkc *z);

void zkc_call_free(struct zkc_call *call);
/* For completions: libzookeeper has finished with the call. Without the lock. */
void zkc_call_on_answer(struct zkc_call *call, struct zkc_result *result);
/* The completion of a request whose reply has no body; arg is the call. */
void zkc_call_on_void(int rc, const void *arg);
/* Answers a list of calls that nobody else can see any more. Without the lock. */
void zkc_call_fail_all(struct list *calls, int rc);
/* Sends the call, parks it, or answers that there is no server. Without the lock. */
void zkc_call_submit(struct zkc *z, struct zkc_call *call);
/* Takes a call that is parked or in flight out of zkc's lists, in order to answer it. */
void zkc_call_remove_locked(struct zkc *z, struct zkc_call *call);
/* Calls in flight of which the library knows nothing any more: reads wait for the next connection, the outcome of
 * writes is unknown. Without the lock. */
void zkc_call_take_back(struct zkc *z);
/* Returns true if a change has been sent whose outcome a lost connection could leave unknown. Without the lock. */
bool zkc_call_risks_doubt(struct zkc *z);
/* Returns true if a program is confirming a lock, or has done so within the session timeout. */
bool zkc_call_has_lease_locked(const struct zkc *z, int64_t now_ms);
/* Makes the throttled calls the first parked ones. */
void zkc_call_end_throttle_locked(struct zkc *z);
/* Does that once their pause is over and nothing is in flight. Returns what is left of the pause, or -1. Without the lock. */
int zkc_call_resume_throttled(struct zkc *z);
/* Whether there is a parked call that need not wait for a trial, or for a probe of the server's limit. */
bool zkc_call_can_send_parked_locked(const struct zkc *z);
/* Sends the oldest ZKC_BATCH parked calls; those with which something is wrong go to refused. The handle is the caller's. */
void zkc_call_send_parked_locked(struct zkc *z, struct list *refused);
/* Sends the pins that no write waits for. Returns whether there were any. The handle is the caller's. */
bool zkc_call_send_pins_locked(struct zkc *z);

#endif
