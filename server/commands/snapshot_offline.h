/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_SNAPSHOT_OFFLINE_H
#define SERVER_COMMANDS_SNAPSHOT_OFFLINE_H

/* Snapshots that a tool makes from a server's files. */
#include "server/config/config.h"
#include "server/commands/data_dirs.h"

/* Recovers a stopped server's database as a start would, and writes a snapshot that includes the whole log, unless
 * there is one. dirs are claimed. Returns its path, which the caller frees, and sets *zxid; or NULL after a message.
 * With a spare_dir, a snapshot that does not fit is saved there while the logs are deleted to make room for it. */
char *snapshot_offline(const struct config *cfg, const struct data_dirs *dirs,
                       const char *spare_dir, int64_t *zxid);

/* For a running member without a quorum: applies its log up to end_zxid to dir/snapshot.<zxid>. The next leader may
 * discard these txns, so the result goes to version-2.backup, where recovery does not look, and replaces the last one
 * there. Returns its path, which the caller frees, or NULL after a message. */
char *snapshot_extend(const struct config *cfg, const char *dir, int64_t zxid, int64_t end_zxid);

#endif
