/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_CLOCK_EPOCH_H
#define SERVER_CORE_CLOCK_EPOCH_H

/*
 * The epoch of a wall-clock time: the seconds since 2024 (D4, D7). A history that holds fewer than one election per second
 * stays below it, so it exceeds every epoch in use even if no disk records them any more. Pure.
 */
#include <stdbool.h>
#include <stdint.h>

#define CLOCK_EPOCH_ORIGIN_MS INT64_C(1704067200000)

/* Reached in 2058. The other half of all epochs is left to elections. */
enum { CLOCK_EPOCH_MAX = 1 << 30 };

/* Returns 0 if the time is out of range, which means that the clock is wrong. */
static inline int64_t clock_epoch_at(int64_t wall_ms)
{
    int64_t epoch = (wall_ms - CLOCK_EPOCH_ORIGIN_MS) / 1000;
    return epoch > 0 && epoch <= CLOCK_EPOCH_MAX ? epoch : 0;
}

/* Elections that are assumed to be forgotten where the clock is wrong. */
enum { CLOCK_EPOCH_SKIP = 1000 };

/* Whether a result of clock_epoch_at is out of range, or far behind an epoch that is in use. */
static inline bool clock_epoch_is_wrong(int64_t clock_epoch, int64_t used_epoch)
{
    return clock_epoch == 0 || clock_epoch + CLOCK_EPOCH_SKIP < used_epoch;
}

#endif
