/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/resolver.h"

#include <netinet/in.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/clock.h"
#include "common/host_lookup.h"
#include "common/list.h"
#include "common/xalloc.h"
#include "server/net/peer_address.h"
#include "server/net/worker_pool.h"

_Static_assert(sizeof(struct sockaddr_in) == 16, "resolver_address_len");
_Static_assert(sizeof(struct sockaddr_in6) == 28, "resolver_address_len");

/* Names that no name server answers for hold a thread each, for seconds; the others go past them. */
enum { THREADS = 8 };

/* How long a query waits for a lookup if the name has resolved before. Well below the timeout of a dial. */
enum { PATIENCE_MS = 200 };

/* Any host that reaches the election port can announce names. */
enum { KNOWN_NAMES_MAX = 1024 };

/* A name that has resolved. */
struct known_name {
    struct list link; /* in resolver.known */
    char *host;       /* owned */
    struct resolver_answer answer;
    const struct resolver_query
        *overdue; /* while this lookup runs, no other is begun; NULL: none */
};

struct resolver_query {
    struct queue_item item; /* first */
    struct resolver *resolver;
    int thread; /* an index into the pool; -1: none */
    char *host;
    int port;
    resolver_answer_fn *fn; /* the loop's; NULL: the result only updates the known name */
    void *arg;
    struct loop_timer patience;
    atomic_bool is_cancelled;
    bool is_looked_up; /* by a thread */
    struct resolver_answer answer;
};

struct resolver {
    struct loop *loop;
    struct worker_pool pool;
    int pending[THREADS]; /* how many queries each thread has not answered; the loop's */
    atomic_bool is_stopping;
    struct list known; /* struct known_name.link; the least recently used is first */
    int known_count;
};

static void keep(struct resolver_answer *answer, const struct addrinfo *found)
{
    for (const struct addrinfo *a = found; a; a = a->ai_next) {
        bool is_ip = a->ai_family == AF_INET || a->ai_family == AF_INET6;
        if (is_ip && answer->count < RESOLVER_ADDRESSES_MAX) {
            memcpy(&answer->addresses[answer->count++], a->ai_addr, a->ai_addrlen);
        }
    }
}

/* flags: AI_NUMERICHOST never waits. Any thread. */
static void look_up(struct resolver_query *q, int flags)
{
    struct addrinfo *found = NULL;
    int error = host_look_up(q->host, q->port, flags, &found);
    if (error == 0) {
        keep(&q->answer, found);
        freeaddrinfo(found);
    }
    q->answer.error = error != 0 ? gai_strerror(error) : "no IP address";
    q->answer.result = q->answer.count > 0 ? LOOKUP_FOUND : LOOKUP_FAILED;
}

static struct known_name *find_known(struct resolver *r, const char *host)
{
    list_for_each (it, &r->known) {
        struct known_name *k = list_entry(it, struct known_name, link);
        if (strcmp(k->host, host) == 0) {
            list_remove(&k->link);
            list_push_back(&r->known, &k->link);
            return k;
        }
    }
    return NULL;
}

static void forget(struct resolver *r, struct known_name *k)
{
    list_remove(&k->link);
    r->known_count--;
    free(k->host);
    free(k);
}

static bool share_an_address(const struct resolver_answer *a, const struct resolver_answer *b)
{
    for (int i = 0; i < a->count; i++) {
        struct peer_address x;
        peer_address_of(&a->addresses[i], &x);
        for (int j = 0; j < b->count; j++) {
            struct peer_address y;
            peer_address_of(&b->addresses[j], &y);
            if (strcmp(x.host, y.host) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* A restarted container may get the address of a stopped one, and must not be dialled under that one's name. */
static void forget_former_holders(struct resolver *r, const struct known_name *moved)
{
    list_for_each_safe (it, next, &r->known) {
        struct known_name *k = list_entry(it, struct known_name, link);
        if (k != moved && share_an_address(&k->answer, &moved->answer)) {
            forget(r, k);
        }
    }
}

static struct known_name *add_known(struct resolver *r, const char *host)
{
    struct known_name *k = xcalloc(1, sizeof(*k));
    k->host = xstrdup(host);
    if (r->known_count == KNOWN_NAMES_MAX) {
        forget(r, list_entry(r->known.next, struct known_name, link));
    }
    list_push_back(&r->known, &k->link);
    r->known_count++;
    return k;
}

static void recall(const struct known_name *k, int port, struct resolver_answer *out)
{
    *out = k->answer;
    for (int i = 0; i < out->count; i++) {
        struct sockaddr_storage *address = &out->addresses[i];
        if (address->ss_family == AF_INET) {
            ((struct sockaddr_in *)address)->sin_port = htons((uint16_t)port);
        } else {
            ((struct sockaddr_in6 *)address)->sin6_port = htons((uint16_t)port);
        }
    }
}

/* Stores the addresses that a lookup has found, or gives the query the last ones. */
static void merge_known(struct resolver *r, struct resolver_query *q)
{
    struct known_name *k = find_known(r, q->host);
    if (k && k->overdue == q) {
        k->overdue = NULL;
    }
    if (q->answer.count > 0) {
        bool has_moved = k && !share_an_address(&k->answer, &q->answer);
        (k ? k : add_known(r, q->host))->answer = q->answer;
        if (has_moved) {
            forget_former_holders(r, k);
        }
    } else if (k) {
        k->answer.result = q->answer.result;
        recall(k, q->port, &q->answer);
    }
}

/* The thread still owns q->answer. */
static void on_overdue(void *arg)
{
    struct resolver_query *q = arg;
    struct known_name *k = find_known(q->resolver, q->host);
    if (k) {
        struct resolver_answer answer;
        resolver_answer_fn *fn = q->fn;
        recall(k, q->port, &answer);
        k->overdue = q;
        q->fn = NULL;
        fn(q->arg, &answer);
    }
}

static void free_query(struct resolver_query *q)
{
    loop_timer_cancel(q->resolver->loop, &q->patience);
    free(q->host);
    free(q);
}

/* In a thread. What nobody waits for any more is not looked up. */
static bool work(void *arg, struct queue_item *job)
{
    struct resolver *r = arg;
    struct resolver_query *q = (struct resolver_query *)job;
    if (!atomic_load(&r->is_stopping) && !atomic_load(&q->is_cancelled)) {
        look_up(q, 0);
        q->is_looked_up = true;
    }
    return true;
}

static void on_answered(void *arg, struct queue_item *job)
{
    struct resolver *r = arg;
    struct resolver_query *q = (struct resolver_query *)job;
    if (q->thread >= 0) {
        r->pending[q->thread]--;
    }
    if (q->is_looked_up) {
        merge_known(r, q);
    }
    if (q->fn) {
        q->fn(q->arg, &q->answer);
    }
    free_query(q);
}

static int least_busy(const struct resolver *r)
{
    int best = 0;
    for (int i = 1; i < THREADS; i++) {
        best = r->pending[i] < r->pending[best] ? i : best;
    }
    return best;
}

int resolver_start(struct loop *loop, struct resolver **out)
{
    struct resolver *r = xcalloc(1, sizeof(*r));
    r->loop = loop;
    list_init(&r->known);
    atomic_init(&r->is_stopping, false);
    r->pool =
        (struct worker_pool){ .count = THREADS, .work = work, .on_done = on_answered, .arg = r };
    int err = worker_pool_start(&r->pool, loop, "zk-resolve");
    if (err < 0) {
        free(r);
        return err;
    }
    *out = r;
    return 0;
}

void resolver_stop(struct resolver *r)
{
    atomic_store(&r->is_stopping, true);
    struct queue_item *item = worker_pool_stop(&r->pool);
    while (item) {
        struct resolver_query *q = (struct resolver_query *)item;
        item = item->next;
        zk_assert(!q->fn);
        free_query(q);
    }
    list_for_each_safe (it, next, &r->known) {
        forget(r, list_entry(it, struct known_name, link));
    }
    free(r);
}

struct resolver_query *resolver_ask(struct resolver *r, const char *host, int port,
                                    resolver_answer_fn *fn, void *arg)
{
    struct resolver_query *q = xcalloc(1, sizeof(*q));
    q->resolver = r;
    q->host = xstrdup(host);
    q->port = port;
    q->fn = fn;
    q->arg = arg;
    q->patience = (struct loop_timer){ .fn = on_overdue, .arg = q };
    look_up(q, AI_NUMERICHOST);
    const struct known_name *k = find_known(r, host);
    if (k && k->overdue) {
        recall(k, port, &q->answer);
    } else if (k && fn) {
        loop_timer_set(r->loop, &q->patience, clock_now_ms() + PATIENCE_MS);
    }
    if (q->answer.count > 0) {
        q->thread = -1;
        thread_queue_push(&r->pool.done, &q->item);
    } else {
        q->thread = least_busy(r);
        r->pending[q->thread]++;
        worker_push(&r->pool.workers[q->thread], &q->item);
    }
    return q;
}

void resolver_prefetch(struct resolver *r, const char *host)
{
    resolver_ask(r, host, 0, NULL, NULL);
}

void resolver_cancel(struct resolver_query *q)
{
    q->fn = NULL;
    loop_timer_cancel(q->resolver->loop, &q->patience);
    atomic_store(&q->is_cancelled, true);
}
