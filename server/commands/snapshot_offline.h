/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_SNAPSHOT_OFFLINE_H
#define SERVER_COMMANDS_SNAPSHOT_OFFLINE_H

/* Lets a zkserver command build a snapshot from a server's existing snapshots and logs, when the
 * server cannot write the snapshot itself. */
#include "server/config/config.h"
#include "server/commands/data_dirs.h"

/*
 * Recovers the database of a stopped server as the server would at startup, and writes a snapshot
 * that includes the whole log, unless such a snapshot already exists. The caller must have locked
 * dirs with data_dirs_claim. If the snapshot does not fit on a disk that also holds the logs, and
 * spare_dir is given, a copy is saved in spare_dir while the logs are deleted to make room.
 *
 * Returns the snapshot's path, which the caller frees, and sets *zxid. On failure, prints a message
 * and returns NULL.
 */
char *snapshot_offline(const struct config *cfg, const struct data_dirs *dirs,
                       const char *spare_dir, int64_t *zxid);

/* Builds a backup snapshot for a running member that has no quorum. The function loads
 * dir/snapshot.<zxid>, and applies the member's log up to end_zxid. The next leader may discard
 * these txns, so the result is written to the directory version-2.backup, which recovery ignores.
 * Any earlier snapshot in that directory is deleted. Returns the new snapshot's path, which the
 * caller frees. On failure, prints a message and returns NULL. */
char *snapshot_extend(const struct config *cfg, const char *dir, int64_t zxid, int64_t end_zxid);

#endif
