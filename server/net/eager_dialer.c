/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/eager_dialer.h"

#include <stdlib.h>

#include "common/assert.h"
#include "common/clock.h"
#include "common/xalloc.h"

/* What an address has for its answer before the next one is tried beside it: longer than the way there and
 * back within a region, shorter than an election. */
enum { HEAD_START_MS = 100 };

/* How long all may be silent before they are tried again, and how many tries that makes at most. */
enum { AGAIN_MS = 250, AGAIN_MAX = 3 };

struct eager_try {
    struct eager_dialer *owner;
    struct dialer dialer;
};

static const struct quorum_address *address_of(const struct eager_dialer *d,
                                               const struct eager_try *try)
{
    return &d->addresses[(size_t)(try - d->tries) % d->address_count];
}

static bool is_first_round(const struct eager_dialer *d)
{
    return d->begun < d->address_count;
}

static void wait_for_next(struct eager_dialer *d, int64_t now_ms)
{
    if (d->begun < d->try_count) {
        loop_timer_set(d->loop, &d->next, now_ms + (is_first_round(d) ? HEAD_START_MS : AGAIN_MS));
    } else {
        loop_timer_cancel(d->loop, &d->next);
    }
}

static void begin_next(struct eager_dialer *d)
{
    int64_t now_ms = clock_now_ms();
    struct eager_try *try = &d->tries[d->begun++];
    const struct quorum_address *a = address_of(d, try);
    int64_t left_ms = d->deadline_ms - now_ms;
    dialer_start(&try->dialer, a->host,
                 d->port == MEMBER_QUORUM_PORT ? a->quorum_port : a->election_port,
                 left_ms > 0 ? (int)left_ms : 0);
    wait_for_next(d, now_ms);
}

static bool is_resolving(const struct eager_dialer *d)
{
    for (size_t i = 0; i < d->begun; i++) {
        if (d->tries[i].dialer.query) {
            return true;
        }
    }
    return false;
}

/* A name server that does not answer is not asked more often because of it. */
static void on_next(void *arg)
{
    struct eager_dialer *d = arg;
    if (is_first_round(d) || !is_resolving(d)) {
        begin_next(d);
    } else {
        wait_for_next(d, clock_now_ms());
    }
}

static bool has_tries_left(const struct eager_dialer *d)
{
    for (size_t i = 0; i < d->begun; i++) {
        if (d->tries[i].dialer.is_busy) {
            return true;
        }
    }
    return false;
}

static void on_tried(void *arg, int fd, const char *error)
{
    struct eager_try *try = arg;
    struct eager_dialer *d = try->owner;
    if (fd < 0 && is_first_round(d)) {
        begin_next(d);
    } else if (fd >= 0 || !has_tries_left(d)) {
        const char *host = address_of(d, try)->host;
        eager_dialer_cancel(d);
        d->done(d->arg, fd, host, error);
    }
}

void eager_dialer_init(struct eager_dialer *d, struct loop *loop, struct resolver *resolver,
                       eager_dialer_done_fn *done, void *arg)
{
    *d = (struct eager_dialer){ .loop = loop, .resolver = resolver, .done = done, .arg = arg };
    d->next = (struct loop_timer){ .fn = on_next, .arg = d };
}

void eager_dialer_start(struct eager_dialer *d, const struct quorum_address *addresses,
                        size_t count, enum member_port port, int timeout_ms)
{
    zk_assert(!d->is_busy && count > 0);
    free(d->tries);
    d->try_count = count + AGAIN_MAX;
    d->tries = xcalloc(d->try_count, sizeof(*d->tries));
    for (size_t i = 0; i < d->try_count; i++) {
        d->tries[i].owner = d;
        dialer_init(&d->tries[i].dialer, d->loop, d->resolver, on_tried, &d->tries[i]);
    }
    d->addresses = addresses;
    d->address_count = count;
    d->port = port;
    d->deadline_ms = clock_now_ms() + timeout_ms;
    d->begun = 0;
    d->is_busy = true;
    begin_next(d);
}

void eager_dialer_cancel(struct eager_dialer *d)
{
    for (size_t i = 0; i < d->begun; i++) {
        dialer_cancel(&d->tries[i].dialer);
    }
    loop_timer_cancel(d->loop, &d->next);
    d->is_busy = false;
}

void eager_dialer_fini(struct eager_dialer *d)
{
    eager_dialer_cancel(d);
    free(d->tries);
    d->tries = NULL;
    d->begun = 0;
}
