/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_ZKC_PARTS_H
#define TESTS_SIMFS_ZKC_PARTS_H

/*
 * What the files of the model of client/zkc share:
 *
 *      zkc_model.c     sessions that come, break, and end
 *      zkc_calls.c     calls of the mount, and how they end there
 *      zkc_wire.c      requests, answers and events on their way
 *      zkc_server.c    what the server makes of a request
 *      zkc_trees.c     watches of whole trees, at both ends
 *      zkc_watches.c   watches that are restored after a reconnect, at both ends
 */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"
#include "client/base/watch_restore.h"
#include "client/zkc/zkc.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/runner.h"

/* One way between a mount and its server. */
enum { WAY_US_MIN = 40, WAY_US_MAX = 500 };

enum op {
    GET,
    EXISTS,
    CHILDREN,
    GET_ACL,
    SET,
    SET_ACL,
    CREATE,
    DELETE,
    MULTI,
    UNWATCH,
    WATCH_A_TREE,
    UNWATCH_A_TREE,
    THIN,
};

struct step {
    enum zkc_step_type type;
    char *path; /* owned; of a create, once it is done, with its number */
    char *data; /* owned; NULL: null data */
    int len;
    int version;
    int mode;
    struct metadata metadata; /* of a create or setACL */
    bool ignores_chroot;
};

struct call {
    struct list link; /* in one of zkc's lists */
    struct zkc *z;
    enum op op;
    unsigned flags;
    struct step *steps; /* owned; a single call has one */
    int count;
    int kinds;       /* of an unwatch */
    bool is_covered; /* a read that leaves no watch at the server */
    bool follows_watches; /* a getACL after a setWatches, see zkc_get_acl */
    bool lacks_watches;   /* that has been throttled */
    int64_t watched_zxid; /* the last that the client had seen by then */
    uint64_t errand;
    zkc_done_fn done;
    void *arg;
    int64_t deadline_us;
    int refs;         /* of the client, and of what is under way */
    bool is_answered; /* for the client */
    /* The answer. */
    int rc;
    int64_t zxid;
    struct Stat stat;
    bool has_stat;
    char *value; /* owned */
    int value_len;
    char *names[CHILDREN_MAX]; /* owned */
    int name_count;
    int perms;                /* that the ACL gives to everybody; also of a setACL */
    struct metadata metadata;
    zoo_op_result_t *results; /* owned; of a multi */
    struct Stat *stats;       /* owned; theirs */
};

struct timer {
    struct list link;
    struct zkc *z;
    zkc_after_fn fn;
    void *arg;
    bool is_due;
    bool is_dropped; /* with its daemon */
};

struct zkc {
    const struct zkc_options *options;
    struct zkc_callbacks callbacks;
    struct runner io;
    struct runner keeper;
    struct watcher server; /* watches that the server has */
    struct watcher own;    /* those that the library knows of; no events come by it */
    struct watcher trees;  /* those of trees on this connection, see zkc_trees.c; the same */
    struct list parked;    /* struct call */
    struct list withdrawn; /* struct call, until the keeper answers it */
    struct list sent;      /* struct call */
    struct list timers;    /* struct timer */
    struct watch_restore restore; /* calls stay parked until it is done */
    struct waiters drained;
    int64_t session_id;
    int64_t last_zxid;      /* seen */
    int64_t up_us, down_us; /* when the last message each way arrives */
    uint64_t
        line; /* odd: it works, as far as it is; another number for each connection and each outage */
    int64_t through_us; /* what arrives until then got through, though the line has broken */
    bool is_connected;
    bool is_offline;
    bool is_stopping;
    bool is_ended; /* the session, at the server */
    bool is_expired;
    int64_t ended_id;    /* the last session that has ended at the server */
    bool is_away;        /* the daemon has been killed, and no successor has started */
    bool has_no_watches; /* a successor has not been connected yet */
    bool is_coming_back; /* the outage will end by itself */
    int64_t resumed_us;
    int64_t lost_us; /* when the client has noticed */
    char abandoned_path[64]; /* the path of the last read that timed out after the client had sent it */
};

/* ---- zkc_calls.c ---- */

/* Ends a call: tells the mount, on the fiber that runs. */
void call_answer(struct call *c, int rc);
void call_unref(struct call *c);
/* A read that is sent again is answered anew. */
void call_forget_answer(struct call *c);
bool call_is_read(const struct call *c);
/* It waits for a connection, as long as it may. */
void call_park(struct zkc *z, struct call *c);
int64_t call_session_us(const struct zkc *z);

/* names: in path, or path itself. */
void call_trees(struct zkc *z, enum op op, const char *path, const char *const *names, int count,
                zkc_done_fn done, void *arg);

/* ---- zkc_trees.c ---- */

/* Whether a read of the path leaves no watch at the server, as one of a tree tells of it. */
bool trees_cover(const struct zkc *z, const char *path);
/* What the event of a tree's watch tells of a child. */
void trees_on_event(struct zkc *z, int type, const char *path);
void trees_note_sent(const struct call *c);
void trees_note_answer(const struct call *c);
void trees_serve(struct call *c);

/* ---- zkc_watches.c ---- */

void watches_init(struct zkc *z);
/* Restores the watches on a new connection, and then sends the parked calls. */
void watches_restore(struct zkc *z);

/* ---- zkc_wire.c ---- */

bool line_is_up(const struct zkc *z);
/* How long a message takes that is sent now, and comes behind all others of its way. */
int64_t line_way_us(int64_t *last_us);
void line_send(struct zkc *z, struct call *c);
/* An event of the server's; owner: the zkc. */
void line_send_event(void *owner, int type, const char *path);

/* ---- zkc_server.c ---- */

/* Carries it out: its result code; the rest of the answer is in c. */
int server_serve(struct call *c);
/* What it makes of a watch that was set on an earlier connection: an event, if it has missed a change after zxid. */
void server_watch_again(struct zkc *z, const char *path, int kinds, int64_t zxid);

#endif
