/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_CLOCK_EPOCH_H
#define SERVER_CORE_CLOCK_EPOCH_H

/*
 * Epochs from the wall clock, for a server that may not know the latest epoch in use (D4, D7). Pure.
 *
 *      fine      the seconds since 2024. It exceeds every epoch in use even if no disk records them, but its zxids exceed 2^53,
 *                so programs that read numbers as doubles round them
 *      coarse    the periods of ten minutes since 2024. Its zxids stay below 2^53. Elections can outrun it, so it needs a
 *                recorded epoch as well
 */
#include <stdbool.h>
#include <stdint.h>

#define CLOCK_EPOCH_ORIGIN_MS INT64_C(1704067200000)

/* Reached in 2058. The other half of all epochs is left to elections. */
enum { CLOCK_EPOCH_MAX = 1 << 30 };

/* Returns the fine epoch; 0 if the time is out of range, which means that the clock is wrong. */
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

enum {
    CLOCK_EPOCH_LARGE = 1 << 21, /* the first epoch whose zxids exceed 2^53 */
    CLOCK_EPOCH_COARSE_S = 600,
    CLOCK_EPOCH_MARGIN =
        100, /* elections that a disk may have missed while the history is ahead of the coarse epoch */
};

/* Returns an epoch above those that other servers may have begun since used_epoch. A history that has large epochs
 * keeps to the fine ones. */
static inline int64_t clock_epoch_after(int64_t used_epoch, int64_t wall_ms)
{
    int64_t fine = clock_epoch_at(wall_ms);
    if (clock_epoch_is_wrong(fine, used_epoch)) {
        return used_epoch + CLOCK_EPOCH_SKIP;
    }
    if (used_epoch >= CLOCK_EPOCH_LARGE) {
        return fine > used_epoch ? fine : used_epoch + 1;
    }
    int64_t coarse = fine / CLOCK_EPOCH_COARSE_S;
    return coarse > used_epoch + CLOCK_EPOCH_MARGIN ? coarse : used_epoch + CLOCK_EPOCH_MARGIN;
}

/* As clock_epoch_after, for a server that leaves its members behind. They may just have taken the same coarse epoch. */
static inline int64_t clock_epoch_to_force(int64_t used_epoch, int64_t wall_ms)
{
    int64_t epoch = clock_epoch_after(used_epoch, wall_ms);
    bool is_coarse =
        epoch < CLOCK_EPOCH_LARGE && !clock_epoch_is_wrong(clock_epoch_at(wall_ms), used_epoch);
    return is_coarse ? epoch + CLOCK_EPOCH_MARGIN : epoch;
}

#endif
