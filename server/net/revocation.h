/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_REVOCATION_H
#define SERVER_NET_REVOCATION_H

/*
 * Whether the certificates of a connection were revoked, without stopping the loop: authorities are asked by HTTP, which
 * may take seconds, so it is done in threads of its own, several, since one authority may hold one up.
 *
 *      loop: revocation_ask --> [queue] --> threads: lists, responders --> [queue] --> loop: fn
 *
 * What no authority vouches for counts as revoked. Loop thread only.
 */
#include <openssl/x509.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "common/buf.h"
#include "common/security/certificate_status.h"
#include "common/thread_queue.h"
#include "server/net/loop.h"

struct revocation;

/* One question, which belongs to who has asked. */
struct revocation_check {
    struct queue_item item;   /* first */
    STACK_OF(X509) *chain;    /* owned */
    void (*fn)(void *arg);    /* called once it is answered */
    void *arg;
    atomic_bool is_abandoned; /* nobody waits for the answer */
    bool is_answered;         /* the loop's */
    /* The answer, as an error of TLS; "": no certificate was revoked. */
    char refusal[CERTIFICATE_REFUSAL_BYTES];
    struct buf early;         /* what who has asked keeps until then */
};

/* By OCSP: responders go first, and lists tell what they do not. 0 or -errno. */
int revocation_start(struct loop *loop, bool by_ocsp, struct revocation **out);
/* What was not answered is never answered. Waits for an authority that is being asked. NULL is fine. */
void revocation_stop(struct revocation *r);

/* Calls fn from the loop, and not from here, once it is answered. chain: borrowed; each certificate is signed by the next,
 * and the last is trusted. */
struct revocation_check *revocation_ask(struct revocation *r, STACK_OF(X509) *chain,
                                        void (*fn)(void *arg), void *arg);
/* Ends it, answered or not, also after revocation_stop. */
void revocation_check_free(struct revocation_check *c);

#endif
