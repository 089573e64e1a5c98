/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_TIMER_H
#define CLIENT_ZKC_ZKC_TIMER_H

/*
 * What zkc_after has put off, to the millisecond; the keeper thread ends it. Private to zkc*.c.
 */
#include "client/zkc/zkc_call.h"

/* Moves the timers that are due to out; with INT64_MAX all of them. */
void zkc_timer_collect_locked(struct zkc *z, int64_t now_ms, struct list *out);
/* Calls and frees them. Without the lock. */
void zkc_timer_end_all(struct list *timers, bool is_due);
/* Milliseconds until one is due, at most max_ms and at least 1. */
int64_t zkc_timer_until_next_locked(const struct zkc *z, int64_t now_ms, int64_t max_ms);

#endif
