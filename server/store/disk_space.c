/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/disk_space.h"

enum {
    /* A log may grow to a quarter of the free space. Three retained snapshots need four logs, which
     * together then take half of the disk. */
    FREE_BYTES_PER_LOG_BYTE = 4,
    LOG_BYTES_MIN = 1024 * 1024,
    RESERVE_BYTES_MAX = 256 * 1024 * 1024,
};

bool disk_space_wants_snapshot(int64_t log_bytes, int64_t tree_bytes, int64_t log_free_bytes,
                               int64_t snapshot_free_bytes)
{
    return log_bytes > log_free_bytes / FREE_BYTES_PER_LOG_BYTE && log_bytes > LOG_BYTES_MIN &&
           log_bytes > tree_bytes && tree_bytes < snapshot_free_bytes;
}

bool disk_space_allows_extra_snapshot(struct fs_space space, int64_t tree_bytes, bool purges)
{
    return space.free_bytes >= (purges ? 3 : 20) * tree_bytes;
}

/* The disk must keep enough free space for the next snapshot, for a log of the same size, and for
 * the txns that are logged in the meantime. */
bool disk_space_is_low(struct fs_space space, int64_t snapshot_bytes)
{
    int64_t quarter = space.total_bytes / 4;
    int64_t reserve = quarter < RESERVE_BYTES_MAX ? quarter : RESERVE_BYTES_MAX;
    return space.free_bytes < reserve + 2 * snapshot_bytes;
}

bool disk_space_wants_purge(struct fs_space space, int64_t snapshot_bytes, int64_t history_bytes)
{
    const struct fs_space after = { space.total_bytes, space.free_bytes + history_bytes };
    if (!disk_space_is_low(space, snapshot_bytes) || history_bytes == 0) {
        return false;
    }
    bool lets_snapshot_fit =
        space.free_bytes < 2 * snapshot_bytes && after.free_bytes >= 2 * snapshot_bytes;
    return !disk_space_is_low(after, snapshot_bytes) || lets_snapshot_fit ||
           history_bytes >= space.free_bytes / 2;
}
