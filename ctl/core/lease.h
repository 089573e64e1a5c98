/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_LEASE_H
#define CTL_CORE_LEASE_H

/*
 * Decides when a command that runs under a ZooKeeper lock must be signalled, so that it stops
 * before the lock can be lost. This module does no I/O. Times are in milliseconds, on a clock that
 * keeps running while the host is suspended.
 *
 * The caller regularly requests a confirmation of the session. A confirmation that was requested at
 * time t proves that the session lasts until t + T/2, where T is the session timeout
 * (docs/mount/control-files.md). Unless a newer confirmation arrives, the command gets SIGTERM at t
 * + 9T/20 and SIGKILL at t + T/2. The phases are:
 *
 *      LEASE_HELD --> LEASE_TERMINATING --> LEASE_KILLING
 *
 * Only the time of SIGKILL keeps two holders apart. The time of SIGTERM and the rate of the
 * requests decide how late a reply may be, which is 9T/20 - T/20, or 4 seconds by default. That
 * covers two log syncs of 1.5 seconds, since a request can just miss a sync. It also covers a blip
 * of two seconds, the second for which TCP may wait afterwards, and a move between distant servers.
 */
#include <stdint.h>

/* The number of confirmations that the caller requests per session timeout. */
enum { LEASE_RENEWALS = 20 };

enum lease_phase { LEASE_HELD, LEASE_TERMINATING, LEASE_KILLING };

struct lease {
    enum lease_phase phase;
    int64_t terminate_ms;
    int64_t kill_ms;
};

/* Extends the lease after a confirmation of the session that was requested at asked_ms. The lease
 * is not extended once the command has been signalled. A timeout_ms of 0 means that the lock is
 * lost, and makes SIGKILL due at once. */
void lease_confirm(struct lease *lease, int64_t asked_ms, int64_t timeout_ms);

/* Gives up the lease, so that SIGTERM is due at once. */
void lease_surrender(struct lease *lease);

/* Advances the phase, and returns the signal that is due, or 0. */
int lease_step(struct lease *lease, int64_t now_ms);

/* Returns the time at which the caller must call lease_step again. */
int64_t lease_deadline(const struct lease *lease);

#endif
