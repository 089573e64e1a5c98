/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/revocation.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/security/certificate_status.h"
#include "common/xalloc.h"
#include "server/net/worker_pool.h"

enum { THREADS = 4 };

struct revocation {
    bool by_ocsp;
    struct revocation_cache authorities; /* the CRL cache, shared by the worker threads */
    struct worker_pool pool;
    /* The index of the thread that got the latest OCSP check, for round-robin assignment. */
    unsigned next;
    atomic_bool is_stopping;
};

/* ---- worker threads -------------------------------------------------------------------------- */

static bool is_wanted(const struct revocation *r, const struct revocation_check *c)
{
    return !atomic_load(&r->is_stopping) && !atomic_load(&c->is_abandoned);
}

static bool work(void *arg, struct queue_item *job)
{
    struct revocation *r = arg;
    struct revocation_check *c = (struct revocation_check *)job;
    int i = 0;
    while (i + 1 < sk_X509_num(c->chain) && is_wanted(r, c) &&
           certificate_status_is_good(&r->authorities, r->by_ocsp, sk_X509_value(c->chain, i),
                                      sk_X509_value(c->chain, i + 1), c->refusal)) {
        i++;
    }
    if (i + 1 >= sk_X509_num(c->chain)) {
        c->refusal[0] = '\0';
    }
    return true;
}

/* ---- event loop thread ----------------------------------------------------------------------- */

static void free_check(struct revocation_check *c)
{
    sk_X509_pop_free(c->chain, X509_free);
    buf_fini(&c->early);
    free(c);
}

static void on_answered(void *arg, struct queue_item *job)
{
    struct revocation *r = arg;
    struct revocation_check *c = (struct revocation_check *)job;
    c->is_answered = true;
    if (atomic_load(&c->is_abandoned)) {
        free_check(c);
    } else if (!atomic_load(&r->is_stopping)) {
        c->fn(c->arg);
    }
}

int revocation_start(struct loop *loop, bool by_ocsp, struct revocation **out)
{
    struct revocation *r = xcalloc(1, sizeof(*r));
    r->by_ocsp = by_ocsp;
    atomic_init(&r->is_stopping, false);
    revocation_cache_init(&r->authorities, &r->is_stopping);
    r->pool =
        (struct worker_pool){ .count = THREADS, .work = work, .on_done = on_answered, .arg = r };
    int err = worker_pool_start(&r->pool, loop, "zk-revocation");
    if (err < 0) {
        revocation_cache_fini(&r->authorities);
        free(r);
        return err;
    }
    *out = r;
    return 0;
}

void revocation_stop(struct revocation *r)
{
    if (!r) {
        return;
    }
    atomic_store(&r->is_stopping, true);
    for (struct queue_item *left = worker_pool_stop(&r->pool); left;) {
        struct queue_item *job = left;
        left = left->next;
        on_answered(r, job);
    }
    revocation_cache_fini(&r->authorities);
    free(r);
}

/* Chooses the thread that checks a certificate. With CRLs, the issuer determines the thread, so
 * that a slow CA blocks only one thread. OCSP responders are queried so often that those checks are
 * spread over all threads. */
static struct worker *thread_for(struct revocation *r, X509 *certificate)
{
    r->next = (r->next + 1) % THREADS;
    return &r->pool.workers[r->by_ocsp ? r->next : X509_issuer_name_hash(certificate) % THREADS];
}

struct revocation_check *revocation_ask(struct revocation *r, STACK_OF(X509) * chain,
                                        void (*fn)(void *arg), void *arg)
{
    struct revocation_check *c = xcalloc(1, sizeof(*c));
    c->chain = X509_chain_up_ref(chain);
    xalloc_check(c->chain != NULL);
    c->fn = fn;
    c->arg = arg;
    /* Start with an error message, so that the check fails closed. The message is cleared only when
     * every certificate has been found valid, and so it remains if the server stops before that. */
    snprintf(c->refusal, sizeof(c->refusal), "TLS: certificate refused, nobody was asked about it");
    atomic_init(&c->is_abandoned, false);
    worker_push(thread_for(r, sk_X509_value(chain, 0)), &c->item);
    return c;
}

void revocation_check_free(struct revocation_check *c)
{
    if (c->is_answered) {
        free_check(c);
    } else {
        atomic_store(&c->is_abandoned, true);
    }
}
