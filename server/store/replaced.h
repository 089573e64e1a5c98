/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_REPLACED_H
#define SERVER_STORE_REPLACED_H

/*
 * Keeps what a leader takes off this server's disk. As a rule that was never committed; but where an ensemble was
 * led by members that had lost their disks, it may be the only copy of what clients were promised:
 *
 *      version-2                       what the leader has sent
 *      version-2.replaced-10000002a    what was there, up to that zxid; replacedAt in it has the time in ms
 *
 * On a volume it is inside version-2 (volume.h). It stays for a week. Of more than five those go that went least far.
 */
#include <stdint.h>

#include "server/store/fsops.h"

/* Before the log is cut: copies the txns of log_dir behind zxid into one, as a log, durably. Nothing if there are
 * none. 0 or -errno. */
int replaced_copy_txns(const struct fsops *fs, const char *log_dir, int64_t zxid,
                       size_t entry_bytes_max);
/* Before rebuild_from_snapshot: moves all other snapshots and logs into one, durably.
 * A crash in between leaves what is said there. 0 or -errno. */
int replaced_move_files(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                        int64_t zxid);
/* Removes those that have had their time. 0 or -errno. */
int replaced_purge(const struct fsops *fs, const char *snapshot_dir, const char *log_dir);

#endif
