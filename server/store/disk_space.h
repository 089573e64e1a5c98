/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_DISK_SPACE_H
#define SERVER_STORE_DISK_SPACE_H

/*
 * When free space, rather than snapCount and autopurge.snapRetainCount, decides about snapshots and purging. Pure.
 */
#include "server/store/fsops.h"

/* Whether a snapshot is due because the log since the last one, log_bytes, takes too much of the free space. Never if
 * the snapshot, of about tree_bytes, would not fit or would be larger than that log. */
bool disk_space_wants_snapshot(int64_t log_bytes, int64_t tree_bytes, int64_t log_free_bytes,
                               int64_t snapshot_free_bytes);

/* Whether a snapshot that is not due would leave room for the next one, and for a log of the same size. A server that does not
 * purge never regains the space, so it must leave far more. */
bool disk_space_allows_extra_snapshot(struct fs_space space, int64_t tree_bytes, bool purges);

/* Whether the disk is so full that old snapshots and logs must go. snapshot_bytes: of the newest one. */
bool disk_space_is_low(struct fs_space space, int64_t snapshot_bytes);

/* Whether space is low and removing history_bytes of old files helps: it ends the shortage, makes room for the next
 * snapshot, or adds half to what is free. Otherwise something else fills the disk, and the history would go in vain. */
bool disk_space_wants_purge(struct fs_space space, int64_t snapshot_bytes, int64_t history_bytes);

#endif
