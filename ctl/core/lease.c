/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/core/lease.h"

#include <signal.h>

void lease_confirm(struct lease *lease, int64_t asked_ms, int64_t timeout_ms)
{
    if (timeout_ms == 0) {
        lease->terminate_ms = 0;
        lease->kill_ms = 0;
    } else if (lease->phase == LEASE_HELD) {
        lease->terminate_ms = asked_ms + timeout_ms * 9 / 20;
        lease->kill_ms = asked_ms + timeout_ms / 2;
    }
}

void lease_surrender(struct lease *lease)
{
    lease->terminate_ms = 0;
}

int lease_step(struct lease *lease, int64_t now_ms)
{
    if (lease->phase != LEASE_KILLING && now_ms >= lease->kill_ms) {
        lease->phase = LEASE_KILLING;
        return SIGKILL;
    }
    if (lease->phase == LEASE_HELD && now_ms >= lease->terminate_ms) {
        lease->phase = LEASE_TERMINATING;
        return SIGTERM;
    }
    return 0;
}

int64_t lease_deadline(const struct lease *lease)
{
    if (lease->phase == LEASE_HELD) {
        return lease->terminate_ms;
    }
    return lease->phase == LEASE_TERMINATING ? lease->kill_ms : INT64_MAX;
}
