/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_SASL_THREAD_H
#define SERVER_NET_SASL_THREAD_H

/*
 * Runs SASL logins on a worker thread. A login may block on the disk, on DNS or on the KDC, and
 * must not stall the event loop.
 *
 *      loop: sasl_talk_say --> [queue] --> thread: sasl_login_take --> [queue] --> loop: fn
 *
 * Call these functions only on the event loop's thread.
 */
#include <stdatomic.h>
#include <stdbool.h>

#include "common/buf.h"
#include "common/security/sasl_client.h"
#include "server/net/sasl_login.h"
#include "server/net/worker_pool.h"

struct sasl_thread {
    struct worker_pool pool;
};

/* The state of one SASL login. The worker thread owns it from a call of sasl_talk_say until the
 * callback fn is called. */
struct sasl_talk {
    struct queue_item item; /* must be the first member */
    struct sasl_thread *thread;
    const struct sasl_identity *identity; /* borrowed */
    char *host; /* owned; the peer's host for an outgoing login, or NULL for an incoming login */
    /* An incoming login uses `login`, and an outgoing login uses `client`. Only the worker thread
     * uses these two fields, even between tokens. */
    struct sasl_login *login;
    struct sasl_client *client;
    struct buf token; /* the peer's token, which the worker thread replaces with the reply */
    bool has_answer;
    enum sasl_outcome outcome;
    const char *name;      /* the authenticated name, after an incoming login has succeeded */
    char error[400];       /* the reason, after the login has failed */
    void (*fn)(void *arg); /* called each time a token has been processed */
    void *arg;
    /* The login has been passed to the worker thread, which has not returned it yet. Only the event
     * loop's thread uses this flag. */
    bool is_with_thread;
    /* Set this before sasl_talk_free to discard this server's Kerberos ticket for the peer. */
    bool is_refused;
    bool is_over; /* the login was sent to the worker thread only to be freed */
    /* True if the caller no longer waits for the result. The worker thread then skips this login,
     * and the login is freed after the worker thread has handed it back to the event loop. */
    atomic_bool is_abandoned;
};

/* Starts the worker thread. Call sasl_login_start_library first. Returns 0 or -errno. */
int sasl_thread_start(struct sasl_thread *t, struct loop *loop);
/* Stops the worker thread, and waits for any token that it is processing. sasl_talk_free must have
 * been called for every login. */
void sasl_thread_stop(struct sasl_thread *t);

/* Creates the state for an incoming login, in which a client or peer authenticates to this
 * server. */
struct sasl_talk *sasl_talk_new(struct sasl_thread *t, const struct sasl_identity *identity,
                                void (*fn)(void *arg), void *arg);
/* Creates the state for an outgoing login, in which this server authenticates to host. */
struct sasl_talk *sasl_talk_new_to(struct sasl_thread *t, const struct sasl_identity *identity,
                                   const char *host, void (*fn)(void *arg), void *arg);
/* Passes the peer's token to the worker thread. The event loop calls talk->fn when the token has
 * been processed; this function never calls it directly. Do not pass another token before then. */
void sasl_talk_say(struct sasl_talk *talk, const uint8_t *token, size_t len);
/* Ends the login, whatever its state. The memory is freed asynchronously. Accepts NULL. */
void sasl_talk_free(struct sasl_talk *talk);

#endif
