/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_CLOCK_EPOCH_H
#define SERVER_CORE_CLOCK_EPOCH_H

/*
 * Derives epochs from the wall clock, for a server that may not know the latest epoch in use (D4,
 * D7). The module does no I/O.
 *
 * A "fine" epoch is the number of seconds since 2024. If the clocks are right, it exceeds every
 * epoch in use, even if no disk records those epochs. But its zxids exceed 2^53, so programs that
 * read numbers as doubles round them.
 *
 * A "coarse" epoch is the number of ten-minute periods since 2024, and its zxids stay below 2^53.
 * Elections can raise the epoch more often than every ten minutes, so a coarse epoch must also be
 * compared with the epoch that is recorded on disk.
 */
#include <stdbool.h>
#include <stdint.h>

#define CLOCK_EPOCH_ORIGIN_MS INT64_C(1704067200000)

/* The highest epoch that is derived from the clock. The clock reaches this value in 2058. The upper
 * half of the range of epochs is left for elections. */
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

/* Returns true if the host's clock must be wrong. clock_epoch is a result of clock_epoch_at, and
 * used_epoch is an epoch that is already in use. The clock is wrong if clock_epoch is 0 (the time
 * is out of range) or far below used_epoch. */
static inline bool clock_epoch_is_wrong(int64_t clock_epoch, int64_t used_epoch)
{
    return clock_epoch == 0 || clock_epoch + CLOCK_EPOCH_SKIP < used_epoch;
}

enum {
    CLOCK_EPOCH_LARGE = 1 << 21, /* the first epoch whose zxids exceed 2^53 */
    CLOCK_EPOCH_COARSE_S = 600,
    /* A new epoch that is derived from the clock in ten-minute periods exceeds the server's
     * recorded epoch by at least this margin. The server assumes that it has missed fewer elections
     * than this. */
    CLOCK_EPOCH_MARGIN = 100,
};

/* Returns an epoch that should be higher than any epoch that other servers have started since
 * used_epoch. The result is normally derived from the clock in periods of ten minutes, or in
 * seconds if used_epoch has reached CLOCK_EPOCH_LARGE. If the clock is wrong, the result is
 * used_epoch plus CLOCK_EPOCH_SKIP. */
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
 * members. Those members may have called clock_epoch_after within the same ten minutes, and got the
 * same epoch. This function therefore adds CLOCK_EPOCH_MARGIN if the epoch is based on ten-minute
 * periods. */
static inline int64_t clock_epoch_to_force(int64_t used_epoch, int64_t wall_ms)
{
    int64_t epoch = clock_epoch_after(used_epoch, wall_ms);
    bool is_coarse =
        epoch < CLOCK_EPOCH_LARGE && !clock_epoch_is_wrong(clock_epoch_at(wall_ms), used_epoch);
    return is_coarse ? epoch + CLOCK_EPOCH_MARGIN : epoch;
}

#endif
