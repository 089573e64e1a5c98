/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_ELECTION_COST_H
#define SERVER_CORE_ELECTION_COST_H

/*
 * Estimates how long an election would take, from this server's disks and its distance from the
 * leader (P4). Of each measurement, the quickest of the last three samples counts, because a single
 * stall says nothing about the next. A zeroed struct has no samples.
 *
 * Thread: the core's. Pure.
 */
#include <stdint.h>

enum election_delay {
    DELAY_LOG_SYNC,
    DELAY_DATA_DIR_SYNC, /* in the directory of the epoch files */
    DELAY_ROUND_TRIP,    /* to the leader and back */
    ELECTION_DELAYS,
};

enum { ELECTION_COST_SAMPLES = 3 };

struct election_cost {
    struct delay_samples {
        int64_t ms[ELECTION_COST_SAMPLES]; /* the newest comes first */
        int32_t count;
    } delays[ELECTION_DELAYS];
};

void election_cost_add_sample(struct election_cost *c, enum election_delay delay, int64_t ms);
/* Returns the time from the first vote until the new leader commits a write. */
int64_t election_cost_ms(const struct election_cost *c);

#endif
