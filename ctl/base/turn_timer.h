/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_TURN_TIMER_H
#define CTL_BASE_TURN_TIMER_H

/*
 * Kills a follower that has frozen in its turn, because it would otherwise stop its whole group.
 * The kernel sends SIGKILL from a POSIX timer, which also reaches a stopped process. The group then
 * sees a host that has died in its turn. Ending only the turn would let the follower wake up and
 * reload beside another host.
 *
 * The timer runs only during waits whose end is known, so a slow disk or mount never triggers it.
 * It does not count the time for which the host is suspended.
 */
#include <stdint.h>

/* Creates the timer, which must exist before a margin is set. Returns 0 or -errno. */
int turn_timer_init(void);
/* Sets how long the process may oversleep, which is at least five seconds. CTL_NEVER, the initial
 * value, turns the timer off. */
void turn_timer_set_margin(int64_t duration_ms);
/* Starts the timer for a wait that ends by this time. CTL_NEVER stops the timer. */
void turn_timer_expect(int64_t wake_ms);
/* Postpones a running timer, if necessary, for another wait that ends by this time. */
void turn_timer_extend(int64_t wake_ms);

#endif
