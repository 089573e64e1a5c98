/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/election_cost.h"

#include <string.h>

/* The winner and then a follower save acceptedEpoch, and later the member record and currentEpoch.
 * Each of these six files needs a sync of its own and one of its directory. */
enum { ELECTION_SYNCS = 12, ELECTION_ROUND_TRIPS = 8 };

void election_cost_add_sample(struct election_cost *c, enum election_delay delay, int64_t ms)
{
    struct delay_samples *s = &c->delays[delay];
    memmove(s->ms + 1, s->ms, (ELECTION_COST_SAMPLES - 1) * sizeof(*s->ms));
    s->ms[0] = ms;
    s->count += s->count < ELECTION_COST_SAMPLES;
}

static int64_t quickest_ms(const struct delay_samples *s)
{
    int64_t ms = s->ms[0];
    for (int32_t i = 1; i < s->count; i++) {
        ms = s->ms[i] < ms ? s->ms[i] : ms;
    }
    return ms;
}

int64_t election_cost_ms(const struct election_cost *c)
{
    /* The log's first sync also creates and fills a file, so it is not typical. */
    const struct delay_samples *log = &c->delays[DELAY_LOG_SYNC];
    int64_t log_ms = log->count == ELECTION_COST_SAMPLES ? quickest_ms(log) : 0;
    int64_t data_dir_ms = quickest_ms(&c->delays[DELAY_DATA_DIR_SYNC]);
    return ELECTION_SYNCS * (log_ms > data_dir_ms ? log_ms : data_dir_ms) +
           ELECTION_ROUND_TRIPS * quickest_ms(&c->delays[DELAY_ROUND_TRIP]);
}
