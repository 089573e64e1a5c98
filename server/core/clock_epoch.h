/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_CLOCK_EPOCH_H
#define SERVER_CORE_CLOCK_EPOCH_H

/*
 * Derives epochs from the wall clock, for a server that may not know the latest epoch in use (D4,
 * D7). The module does no I/O. There are two kinds of such epochs:
 *
 *   fine     The number of seconds since 2024. A fine epoch exceeds every epoch in use, even if no
 *            disk records those epochs. But its zxids exceed 2^53, so programs that read numbers
 *            as doubles round them.
 *   coarse   The number of ten-minute periods since 2024. Its zxids stay below 2^53. Elections can
 *            raise the epoch faster than that, so a recorded epoch must be considered as well.
 */
#include <stdbool.h>
#include <stdint.h>

#define CLOCK_EPOCH_ORIGIN_MS INT64_C(1704067200000)

/* The highest epoch that is derived from the clock, which reaches it in 2058. The upper half of the
 * range of epochs is left for elections. */
enum { CLOCK_EPOCH_MAX = 1 << 30 };

/* Returns the number of seconds since 2024, for use as an epoch. Returns 0 if the time is out of
 * range, which means that the clock is wrong. */
static inline int64_t clock_epoch_at(int64_t wall_ms)
{
    int64_t epoch = (wall_ms - CLOCK_EPOCH_ORIGIN_MS) / 1000;
    return epoch > 0 && epoch <= CLOCK_EPOCH_MAX ? epoch : 0;
}

/* The number of epochs that a server skips if its clock is wrong. The server assumes that it has
 * missed fewer elections than this. */
enum { CLOCK_EPOCH_SKIP = 1000 };

/* Returns true if clock_epoch, a result of clock_epoch_at, shows that the clock is wrong: the time
 * is out of range, or the epoch is far below used_epoch, which is already in use. */
static inline bool clock_epoch_is_wrong(int64_t clock_epoch, int64_t used_epoch)
{
    return clock_epoch == 0 || clock_epoch + CLOCK_EPOCH_SKIP < used_epoch;
}

enum {
    CLOCK_EPOCH_LARGE = 1 << 21, /* the first epoch whose zxids exceed 2^53 */
    CLOCK_EPOCH_COARSE_S = 600,
    /* The number of elections that a server's disk is assumed to have missed at most, when its
     * recorded epoch is ahead of the coarse (ten-minute) epoch. */
    CLOCK_EPOCH_MARGIN = 100,
};

/* Returns an epoch that is higher than any epoch that other servers may have started since
 * used_epoch. Once a history has reached CLOCK_EPOCH_LARGE, its epochs are derived from the clock
 * in seconds, and no longer in periods of ten minutes. */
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

/* Returns a new epoch for a server that forces a member list without the consent of the other
 * members. Those members may just have derived the same coarse (ten-minute) epoch with
 * clock_epoch_after, so this function adds a further margin to a coarse epoch. */
static inline int64_t clock_epoch_to_force(int64_t used_epoch, int64_t wall_ms)
{
    int64_t epoch = clock_epoch_after(used_epoch, wall_ms);
    bool is_coarse =
        epoch < CLOCK_EPOCH_LARGE && !clock_epoch_is_wrong(clock_epoch_at(wall_ms), used_epoch);
    return is_coarse ? epoch + CLOCK_EPOCH_MARGIN : epoch;
}

#endif
