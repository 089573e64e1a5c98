/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_TIMER_H
#define CLIENT_ZKC_ZKC_TIMER_H

/*
 * What zkc_after has put off, to the millisecond; the keeper thread ends it. Private to zkc*.c.
 */
#include "client/zkc/zkc_call.h"

struct zkc_timer {
    int64_t due_ms;    /* monotonic */
    uint64_t sequence; /* orders timers that are due at the same time */
    zkc_after_fn fn;
    void *arg;
};

/* Removes the earliest timer if it is due. The caller calls it, without the lock. */
bool zkc_timer_take_locked(struct zkc *z, int64_t now_ms, struct zkc_timer *out);
/* Milliseconds until one is due, at most max_ms and at least 1. */
int64_t zkc_timer_until_next_locked(const struct zkc *z, int64_t now_ms, int64_t max_ms);

#endif
