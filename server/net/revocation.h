/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_REVOCATION_H
#define SERVER_NET_REVOCATION_H

/*
 * Checks whether the certificates of a TLS connection have been revoked, without blocking the event
 * loop. CRLs and OCSP responses are fetched by HTTP, which can take seconds, so the checks run in
 * worker threads. There are several threads, so that one slow CA does not delay every check.
 *
 *      loop: revocation_ask --> [queue] --> threads: CRLs, OCSP --> [queue] --> loop: fn
 *
 * A certificate whose status cannot be determined counts as revoked. Call these functions only on
 * the event loop's thread.
 */
#include <openssl/x509.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "common/buf.h"
#include "common/security/certificate_status.h"
#include "common/thread_queue.h"
#include "server/net/loop.h"

struct revocation;

/* The revocation check of one certificate chain. It belongs to the caller of revocation_ask. */
struct revocation_check {
    struct queue_item item; /* must be the first member */
    STACK_OF(X509) * chain; /* owned */
    void (*fn)(void *arg);  /* called when the check is complete */
    void *arg;
    atomic_bool is_abandoned; /* the caller no longer waits for the result */
    bool is_answered;         /* the check is complete; used only by the event loop's thread */
    /* The result of the check: a TLS error message, or "" if no certificate has been revoked. */
    char refusal[CERTIFICATE_REFUSAL_BYTES];
    /* Data that arrived on the TLS connection before the revocation check was complete. The caller
     * keeps the data here until then. */
    struct buf early;
};

/* Starts the threads that check for revocation. If by_ocsp is true, they try OCSP first and fall
 * back to CRLs. Returns 0 or -errno. */
int revocation_start(struct loop *loop, bool by_ocsp, struct revocation **out);
/* Stops the threads and frees r, which may be NULL. Waits for any HTTP request that is in progress.
 * The callbacks of unfinished checks are never called. */
void revocation_stop(struct revocation *r);

/* Starts a revocation check of a certificate chain. The event loop calls fn when the check is
 * complete; this function never calls fn directly. chain is borrowed. Each certificate in it must
 * be signed by the following certificate, and the last certificate is trusted. */
struct revocation_check *revocation_ask(struct revocation *r, STACK_OF(X509) * chain,
                                        void (*fn)(void *arg), void *arg);
/* Frees the check, or abandons it if it is not complete yet. This may also be called after
 * revocation_stop. */
void revocation_check_free(struct revocation_check *c);

#endif
