/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_KEEPER_H
#define CLIENT_ZKC_ZKC_KEEPER_H

/*
 * The thread that minds the time: calls that are late, timers, a session that may have ended, a new one. Private to
 * zkc*.c.
 */
struct zkc;

/* Its main function; arg is the struct zkc. Ends soon after zkc->stopping is set and zkc->wake signalled. */
void *zkc_keeper_main(void *arg);
/* At most that long, or until zkc->wake; its lock is held, and given up meanwhile. */
void zkc_sleep_locked(struct zkc *z, int ms);

#endif
