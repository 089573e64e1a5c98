/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/revocation.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/security/certificate_status.h"
#include "common/worker.h"
#include "common/xalloc.h"

enum { THREADS = 4 };

struct revocation_thread {
    struct revocation *revocation;
    struct worker worker;
};

struct revocation {
    struct loop *loop;
    bool by_ocsp;
    struct revocation_cache authorities; /* the CRL cache, shared by the worker threads */
    struct revocation_thread threads[THREADS];
    /* The index of the thread that got the latest OCSP check, for round-robin assignment. */
    unsigned next;
    struct thread_queue answered;
    struct loop_io answered_io;
    atomic_bool is_stopping;
};

/* ---- worker threads -------------------------------------------------------------------------- */

static bool is_wanted(const struct revocation *r, const struct revocation_check *c)
{
    return !atomic_load(&r->is_stopping) && !atomic_load(&c->is_abandoned);
}

static void handle(void *arg, struct queue_item *chain)
{
    struct revocation_thread *t = arg;
    while (chain) {
        struct revocation_check *c = (struct revocation_check *)chain;
        chain = chain->next;
        int i = 0;
        while (i + 1 < sk_X509_num(c->chain) && is_wanted(t->revocation, c) &&
               certificate_status_is_good(&t->revocation->authorities, t->revocation->by_ocsp,
                                          sk_X509_value(c->chain, i),
                                          sk_X509_value(c->chain, i + 1), c->refusal)) {
            i++;
        }
        if (i + 1 >= sk_X509_num(c->chain)) {
            c->refusal[0] = '\0';
        }
        thread_queue_push(&t->revocation->answered, &c->item);
    }
}

/* ---- event loop thread ----------------------------------------------------------------------- */

static void free_check(struct revocation_check *c)
{
    sk_X509_pop_free(c->chain, X509_free);
    buf_fini(&c->early);
    free(c);
}

static void take_answers(struct revocation *r, bool tells)
{
    struct queue_item *item = thread_queue_pop_all(&r->answered);
    while (item) {
        struct revocation_check *c = (struct revocation_check *)item;
        item = item->next;
        c->is_answered = true;
        if (atomic_load(&c->is_abandoned)) {
            free_check(c);
        } else if (tells) {
            c->fn(c->arg);
        }
    }
}

static void on_answered(void *arg, uint32_t events)
{
    (void)events;
    take_answers(arg, true);
}

/* Stops the first `number` worker threads, and frees the cache that they share. */
static void stop_threads(struct revocation *r, int number)
{
    while (number-- > 0) {
        worker_stop(&r->threads[number].worker);
    }
    revocation_cache_fini(&r->authorities);
}

static int start_threads(struct revocation *r)
{
    revocation_cache_init(&r->authorities, &r->is_stopping);
    for (int i = 0; i < THREADS; i++) {
        r->threads[i].revocation = r;
        int err = worker_start(&r->threads[i].worker, "zk-revocation", handle, &r->threads[i]);
        if (err < 0) {
            stop_threads(r, i);
            return err;
        }
    }
    return 0;
}

int revocation_start(struct loop *loop, bool by_ocsp, struct revocation **out)
{
    struct revocation *r = xcalloc(1, sizeof(*r));
    r->loop = loop;
    r->by_ocsp = by_ocsp;
    atomic_init(&r->is_stopping, false);
    int err = thread_queue_init(&r->answered);
    if (err < 0) {
        goto err_free;
    }
    r->answered_io = (struct loop_io){ thread_queue_fd(&r->answered), EPOLLIN, on_answered, r };
    err = loop_io_add(loop, &r->answered_io);
    if (err < 0) {
        goto err_queue;
    }
    err = start_threads(r);
    if (err < 0) {
        goto err_io;
    }
    *out = r;
    return 0;

err_io:
    loop_io_remove(loop, &r->answered_io);
err_queue:
    thread_queue_fini(&r->answered);
err_free:
    free(r);
    return err;
}

void revocation_stop(struct revocation *r)
{
    if (!r) {
        return;
    }
    atomic_store(&r->is_stopping, true);
    stop_threads(r, THREADS);
    take_answers(r, false);
    loop_io_remove(r->loop, &r->answered_io);
    thread_queue_fini(&r->answered);
    free(r);
}

/* Chooses the thread that checks a certificate. With CRLs, the issuer determines the thread, so
 * that a slow CA blocks only one thread. OCSP responders are queried so often that those checks are
 * spread over all threads. */
static struct revocation_thread *thread_for(struct revocation *r, X509 *certificate)
{
    r->next = (r->next + 1) % THREADS;
    return &r->threads[r->by_ocsp ? r->next : X509_issuer_name_hash(certificate) % THREADS];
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
    worker_push(&thread_for(r, sk_X509_value(chain, 0))->worker, &c->item);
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
