/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_BACKUP_ORIGIN_H
#define SERVER_STORE_BACKUP_ORIGIN_H

/*
 * Tells a restore in place from one on a rebuilt host (D4). Only a directory that holds the backup's database records the epochs
 * that its clients have seen. A new server's directory does not, even if clients have written to it.
 */
#include "server/store/backup_tree.h"

/* Whether a snapshot there has the backup's database id or one of its znodes, or the log has its last change. Files that
 * cannot be read prove nothing. */
bool backup_is_of_directory(const struct backup_tree *backup, const struct fsops *fs,
                            const char *snapshot_dir, const char *log_dir);

#endif
