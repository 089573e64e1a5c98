/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_LEASE_H
#define CTL_CORE_LEASE_H

/*
 * Decides when a command under a lock is signalled. Pure; times are milliseconds on a clock that counts suspension.
 *
 * A confirmation that was requested at time t proves that the session lasts until t + T/2, where T is the session timeout
 * (docs/mount/control-files.md). Without a newer one the command gets SIGTERM at t + T/3 and SIGKILL at t + T/2.
 *
 *      LEASE_HELD --> LEASE_TERMINATING --> LEASE_KILLING
 */
#include <stdint.h>

enum lease_phase { LEASE_HELD, LEASE_TERMINATING, LEASE_KILLING };

struct lease {
    enum lease_phase phase;
    int64_t renew_ms;
    int64_t terminate_ms;
    int64_t kill_ms;
};

/* Takes in a confirmation. It changes nothing once the command has been signalled. A timeout of 0 says that the lock is lost. */
void lease_confirm(struct lease *lease, int64_t asked_ms, int64_t timeout_ms);

/* Makes SIGTERM due at once. */
void lease_surrender(struct lease *lease);

/* Advances the phase, and returns the signal that is due, or 0. */
int lease_step(struct lease *lease, int64_t now_ms);

/* When to call lease_step next. */
int64_t lease_deadline(const struct lease *lease);

#endif
