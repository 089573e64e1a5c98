/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_DISK_SPACE_H
#define SERVER_STORE_DISK_SPACE_H

/*
 * Decides when a shortage of disk space should trigger a snapshot or a purge of old files, which
 * snapCount and autopurge.snapRetainCount normally control. This module does no I/O.
 */
#include "server/store/fsops.h"

/* Returns true if a snapshot is due because the log has grown too large for the free space.
 * log_bytes is the size of the log since the last snapshot, and tree_bytes is the estimated size of
 * a new snapshot. Returns false if the new snapshot would not fit on the disk, or would be larger
 * than that log. */
bool disk_space_wants_snapshot(int64_t log_bytes, int64_t tree_bytes, int64_t log_free_bytes,
                               int64_t snapshot_free_bytes);

/* Returns true if the disk has enough space for an unscheduled snapshot. Afterwards, there must
 * still be space for the next snapshot and for a log of the same size. A server that does not purge
 * old files never regains the space, so it must have far more free space. */
bool disk_space_allows_extra_snapshot(struct fs_space space, int64_t tree_bytes, bool purges);

/* Returns true if disk space is low. disk_space_wants_purge decides whether old snapshots and logs
 * are then worth deleting. snapshot_bytes is the size of the newest snapshot. */
bool disk_space_is_low(struct fs_space space, int64_t snapshot_bytes);

/* Returns true if disk space is low and it would help to delete old snapshots and logs, whose total
 * size is history_bytes. Deleting them helps if it ends the shortage, makes room for the next
 * snapshot, or increases the free space by at least half. Otherwise something else is filling the
 * disk, and the old files would be lost for nothing. */
bool disk_space_wants_purge(struct fs_space space, int64_t snapshot_bytes, int64_t history_bytes);

#endif
