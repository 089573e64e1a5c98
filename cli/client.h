/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_CLIENT_H
#define CLI_CLIENT_H

/*
 * The shell's session with the ensemble, on libzookeeper_mt. Requests are sent without waiting and
 * answered later, so that many can be under way and ^C ends a wait:
 *
 *      main thread: client_get() --> libzookeeper --> server
 *                   client_wait() <-- arrivals <-- completion thread
 *
 * Watch events come through the same queue, before any answer that shows their cause. What libzookeeper
 * cannot send goes through the side session (client_extra.h).
 *
 * Main thread, but for the completions in client_answer.c. Paths are the user's: below the chroot, if the
 * connect string has one.
 */
#include <stdbool.h>
#include <stdint.h>
#include <zookeeper/zookeeper.h>

#include "common/thread_queue.h"
#include "cli/event_zxids.h"
#include "cli/watch_list.h"
#include "client/libzookeeper/acl_pins.h"
#include "client/address.h"
#include "client/security.h"
#include "client/sync_session.h"

/* A watch event, or a change of the session's state, in the Java client's words. path is NULL for the
 * latter, and zxid, that of the change, -1. Main thread, from client_turn and client_wait. */
typedef void (*client_on_event)(void *arg, const char *state, const char *type, const char *path,
                                int64_t zxid);

enum client_batch { BATCH_NONE, BATCH_EMPTY, BATCH_CORKED };

struct client {
    zhandle_t *zh;            /* NULL: closed */
    char *hosts;              /* as given to client_connect; NULL before that */
    char *chroot;             /* "" without one */
    struct security security; /* owned; of every session */
    struct tls_context *tls;  /* a reference; NULL: no TLS */
    struct host *servers;     /* owned; of hosts */
    size_t server_count;
    struct address *addresses; /* owned; of the servers when the session began */
    size_t address_count;
    int timeout_ms;
    bool accepts_read_only;
    unsigned connections; /* that there have been */
    bool is_refused;      /* the login was: there is no session, and the next request begins one */
    bool is_adding_auth;  /* so a refusal is that of addauth's identity, not of the session's */
    bool is_expired; /* or refused for its credentials: the next request begins a new session */
    enum client_batch batch;
    struct thread_queue arrivals;
    struct watch_list watches;
    char **ephemeral; /* paths of those that this session has made, as far as known; owned */
    size_t ephemeral_count;
    struct event_zxids event_zxids;
    struct acl_pins pins;
    bool is_probing; /* the multis that are sent are meant to fail, and need no pins */
    struct sync_session side;
    int64_t side_tried_ms; /* monotonic: when a lost side session was last tried to be opened */
    client_on_event on_event;
    void *arg; /* of on_event */
};

/* One request's. What it does not have is zero. */
struct answer {
    struct queue_item item; /* in arrivals */
    struct client *client;
    bool has_arrived;    /* main thread's */
    bool is_abandoned;   /* main thread's: nobody waits, it is freed when it arrives */
    unsigned connection; /* that it has come by; 1 is the first */
    int rc;              /* ZOK, what failed, or CLIENT_INTERRUPTED */
    char *data;          /* with a NUL behind it; of a create, the path that was made */
    int data_len;        /* -1: null */
    struct Stat stat;
    struct String_vector names; /* one allocation, with the strings */
    struct ACL_vector acl;
    zoo_op_result_t *results; /* libzookeeper's, of client_multi */
    char *watched;            /* the path at which a watch was asked for, or NULL */
    unsigned watch_kind;
    bool watches_absence; /* the watch is left although there is no such znode */
};

enum {
    CLIENT_INTERRUPTED = 1,
    CLIENT_TOO_LATE = 2
}; /* beside libzookeeper's codes, which are negative */

void client_init(struct client *c, client_on_event on_event, void *arg);
void client_fini(struct client *c);

/* Ends the session that there is, if any, and begins another; does not wait for a server. False: hosts
 * cannot be resolved or are no connect string. */
bool client_connect(struct client *c, const char *hosts);
void client_close(struct client *c);
/* Is there a session, or will the next request begin one? */
bool client_is_open(const struct client *c);
/* Waits until there is a server, or timeout_ms have passed. */
bool client_wait_connected(struct client *c, int timeout_ms);
/* Waits until there is a server, or each has been tried in vain: libzookeeper gives requests up with the first
 * server that does not take the connection. on_delay, if not NULL, is called once with arg of client_init if this takes
 * seconds. */
bool client_reach(struct client *c, void (*on_delay)(void *arg));
/* Whether the path is the parent of the pins. */
bool client_is_pin_root(const struct client *c, const char *path);
/* CONNECTED, CONNECTING ... as the Java client calls it. */
const char *client_state(const struct client *c);

/* Each sends one request and returns what will be its answer; the caller calls answer_free, also without
 * having waited. A connection that is not there yet is waited for by libzookeeper. */
struct answer *client_get(struct client *c, const char *path, bool watch);
struct answer *client_exists(struct client *c, const char *path, bool watch);
struct answer *client_children(struct client *c, const char *path, bool watch);
struct answer *client_get_acl(struct client *c, const char *path);
struct answer *client_set_acl(struct client *c, const char *path, int version,
                              const struct ACL_vector *acl);
/* len -1: null data. ttl_ms counts only for a mode with a TTL. */
struct answer *client_create(struct client *c, const char *path, const char *data, int len,
                             const struct ACL_vector *acl, int mode, int64_t ttl_ms);
struct answer *client_set(struct client *c, const char *path, const char *data, int len,
                          int version);
struct answer *client_delete(struct client *c, const char *path, int version);
/* Each applies all operations or none; count is at least 1. */
struct answer *client_multi(struct client *c, const zoo_op_t *ops, int count);
struct answer *client_delete_all(struct client *c, char *const *paths, int count);
struct answer *client_sync(struct client *c, const char *path);
struct answer *client_config(struct client *c, bool watch);
/* NULL for what is not asked for; see zoo_reconfig. */
struct answer *client_reconfig(struct client *c, const char *joining, const char *leaving,
                               const char *members, int64_t version);
struct answer *client_add_auth(struct client *c, const char *scheme, const char *auth);
/* Later sessions show it too: to be called once the server has taken it. */
void client_keep_auth(struct client *c, const char *scheme, const char *auth);

/* The requests between these two calls are sent together. They must be reads, and the caller must not wait meanwhile. */
void client_begin_batch(struct client *c);
void client_end_batch(struct client *c);

/* Waits for the answer and returns its rc. deadline_ms (monotonic, 0: none) gives CLIENT_TOO_LATE. */
int client_wait(struct client *c, struct answer *a, int64_t deadline_ms);
void answer_free(struct answer *a);

/* Waits up to timeout_ms (-1: for ever) until something has come, hands events on, and returns whether fd
 * can be read; fd -1 is none. */
bool client_turn(struct client *c, int fd, int timeout_ms);

#endif
