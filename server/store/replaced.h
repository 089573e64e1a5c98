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
 * Each has a snapshot and the log from there on, so `zkserver export` needs nothing else. With a dataLogDir the logs are
 * in a directory of the same name there. On a volume it is inside version-2 (volume.h). It stays for a week. Of more
 * than five those go that went least far.
 */
#include <stdint.h>

#include "server/store/fsops.h"

/* Keeps the history after zxid, durably, before the caller removes it; nothing if there is none. The snapshot and logs
 * that lead to zxid become hard links, and branchAt records zxid. 0 or -errno; may be repeated. */
int replaced_keep_branch(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                         int64_t zxid, size_t entry_bytes_max);
/* Likewise keeps all logs and snapshots, except the snapshot of spared_zxid, which is the new history's. */
int replaced_keep_all(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                      int64_t spared_zxid);
/* Removes those that have had their time. 0 or -errno. */
int replaced_purge(const struct fsops *fs, const char *snapshot_dir, const char *log_dir);
/* For a disk that is low on space: removes the files that lead to each branchAt. The txns after it stay. 0 or -errno. */
int replaced_release_bases(const struct fsops *fs, const char *snapshot_dir, const char *log_dir);

#endif
