/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_PURGE_H
#define SERVER_STORE_PURGE_H

/*
 * Deletes snapshots and logs that are no longer needed (rule L8). What stays is a chain from which
 * the server can recover even if the newer snapshots are lost: the retain_count newest snapshots
 * that are whole, every log file that begins after the oldest of them, and the one before, which
 * may straddle it.
 *
 *      snapshot   .10 x    .25 x(damaged)  .40 keep    .60 keep    .80 keep
 *      log        .1 x     .11 x   .30 keep (straddles 40)   .45 keep   .61 keep   .81 keep
 */
#include <stddef.h>

#include "server/store/fsops.h"

enum { PURGE_RETAIN_MIN = 3 };

struct purge_result {
    size_t snapshots;
    size_t logs;
};

/*
 * retain_count below PURGE_RETAIN_MIN is taken as that. Fewer whole snapshots than that: nothing is
 * deleted. *result counts what was, also after a failure. 0 or the -errno of the first call that
 * failed; what remains is always a complete chain. May run while the server logs; at most one at a
 * time.
 *
 * It also keeps a snapshot and the logs that give the tree at any time from since_ms on. INT64_MAX
 * keeps nothing more.
 */
int purge_run_since(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                    size_t retain_count, int64_t since_ms, struct purge_result *result);
/* The since_ms that keeps the last retain_ms; INT64_MAX, which keeps nothing more, if that is 0. */
int64_t purge_since_ms(int64_t now_ms, int64_t retain_ms);

enum { PURGE_YOUNG_MS = 7 * 24 * 3600 * 1000, PURGE_EARLY_MAX = 32 };

/* A snapshot is early if both fewer txns and fewer bytes than these were logged since the previous
 * one. Backups and restarts write such snapshots. */
struct purge_early {
    int64_t txns;
    int64_t log_bytes; /* 0 or less for no limit */
};

/* Returns by how much to raise retain_count, so that early snapshots do not displace a young
 * history. That is the number of early snapshots among those to keep whose logs may have txns of
 * the last PURGE_YOUNG_MS, and at most PURGE_EARLY_MAX. */
size_t purge_count_early(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                         size_t retain_count, struct purge_early limits, int64_t now_ms);

/* Deletes what the snapshot of zxid does not need. The caller knows that it is whole. Adds to *result; otherwise as purge_run_since. */
int purge_before(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                 int64_t zxid, struct purge_result *result);

/* Whether the disk of either directory is low on space (disk_space.h). False if that is unknown. */
bool purge_is_space_low(const struct fsops *fs, const char *snapshot_dir, const char *log_dir);

/* Whether space is low, and deleting what the snapshot of zxid does not need would help (disk_space.h). INT64_MAX
 * stands for a new snapshot of the present state. */
bool purge_would_help(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                      int64_t zxid);

/* While that helps, deletes the oldest snapshot and the logs that only it needs. The newest whole snapshot and
 * the txns after it always stay. Otherwise as purge_run_since. */
int purge_for_space(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                    struct purge_result *result);

#endif
