/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_probe_limit.h"

#include "common/assert.h"

/* PROBES_MAX is 4 because only four quorum probes fit within the deadline for confirming a lock.
 * SERIES_LENGTH is the number of consecutive ruok probes. Behind a load balancer with three
 * servers, 12 of them reach a particular server with a probability of 99%. */
enum { PROBES_MAX = 4, SERIES_LENGTH = 12, RUOK_LATE_MS = 100 };

static bool is_ruok_late(const struct zkc_probe_limit *l, int64_t now_ms)
{
    return l->ruok_ms != 0 && now_ms - l->ruok_ms >= RUOK_LATE_MS;
}

bool zkc_probe_limit_begin_quorum(struct zkc_probe_limit *l, bool is_only_alternative,
                                  int64_t now_ms)
{
    if (l->probes == 0) {
        l->ruoks_left = is_only_alternative ? SERIES_LENGTH : 0;
        l->has_dead_server = false;
    } else if (!is_only_alternative || l->probes == PROBES_MAX ||
               !(l->has_dead_server || is_ruok_late(l, now_ms))) {
        return false;
    }
    l->probes++;
    return true;
}

void zkc_probe_limit_end_quorum(struct zkc_probe_limit *l)
{
    zk_assert(l->probes > 0);
    l->probes--;
}

bool zkc_probe_limit_begin_ruok(struct zkc_probe_limit *l, int64_t now_ms)
{
    if (l->ruok_ms != 0) {
        return false;
    }
    l->ruok_ms = now_ms;
    return true;
}

bool zkc_probe_limit_end_ruok(struct zkc_probe_limit *l, bool is_answered, int64_t now_ms)
{
    l->has_dead_server = l->has_dead_server || (!is_answered && is_ruok_late(l, now_ms));
    l->ruoks_left -= l->ruoks_left > 0;
    bool goes_on = is_answered && l->probes > 0 && l->ruoks_left > 0;
    l->ruok_ms = goes_on ? now_ms : 0;
    return goes_on;
}
