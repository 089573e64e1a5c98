/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_SASL_THREAD_H
#define SERVER_NET_SASL_THREAD_H

/*
 * SASL logins without stopping the loop: one may wait for a disk, for DNS or for the KDC, so they are worked on in a
 * thread of their own.
 *
 *      loop: sasl_talk_say --> [queue] --> thread: sasl_login_take --> [queue] --> loop: fn
 *
 * Loop thread only.
 */
#include <stdatomic.h>
#include <stdbool.h>

#include "common/buf.h"
#include "common/thread_queue.h"
#include "common/worker.h"
#include "common/security/sasl_client.h"
#include "server/net/loop.h"
#include "server/net/sasl_login.h"

struct sasl_thread {
    struct loop *loop;
    struct worker worker;
    struct thread_queue answered;
    struct loop_io answered_io;
};

/* One login. From sasl_talk_say until fn it is the thread's. */
struct sasl_talk {
    struct queue_item item;                /* first */
    struct sasl_thread *thread;
    const struct sasl_identity *identity;  /* borrowed */
    char *host;                            /* owned; where we log in; NULL: somebody logs in here */
    struct sasl_login *login;              /* the thread's, also between tokens, as the next; one is NULL */
    struct sasl_client *client;
    struct buf token;                      /* what the other side has said, then the answer to it */
    bool has_answer;
    enum sasl_outcome outcome;
    const char *name;                      /* who has logged in here, once DONE */
    char error[400];                       /* once FAILED */
    void (*fn)(void *arg);                 /* called once there is an outcome */
    void *arg;
    bool is_with_thread;                   /* the loop's */
    bool is_refused;                       /* set before sasl_talk_free to discard our Kerberos ticket */
    bool is_over;                          /* sent there only to be freed */
    atomic_bool is_abandoned;              /* nobody waits: not worked on any more, and freed when it comes back */
};

/* After sasl_login_start_library. 0 or -errno. */
int sasl_thread_start(struct sasl_thread *t, struct loop *loop);
/* All talks must have been ended. Waits for one that is worked on. */
void sasl_thread_stop(struct sasl_thread *t);

/* Somebody is about to log in here. */
struct sasl_talk *sasl_talk_new(struct sasl_thread *t, const struct sasl_identity *identity,
                                void (*fn)(void *arg), void *arg);
/* We are about to log in at host. */
struct sasl_talk *sasl_talk_new_to(struct sasl_thread *t, const struct sasl_identity *identity,
                                   const char *host, void (*fn)(void *arg), void *arg);
/* Gives the token to the thread. fn is called from the loop, and not from here; nothing else may be said before. */
void sasl_talk_say(struct sasl_talk *talk, const uint8_t *token, size_t len);
/* Ends it in any state. NULL is fine. */
void sasl_talk_free(struct sasl_talk *talk);

#endif
