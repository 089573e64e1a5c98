/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_BACKUP_ORIGIN_H
#define SERVER_STORE_BACKUP_ORIGIN_H

/*
 * Determines whether a backup is being restored into the data directory that it came from, or onto
 * a rebuilt host (D4). The difference matters for choosing a new epoch. The original directory
 * records the epochs that the database's clients have seen. The directory of a new server does not,
 * even if clients have written to the new server.
 */
#include "server/store/backup_tree.h"

/* Returns true if the directories hold the database that the backup was taken from. One of three
 * signs is enough: a snapshot in snapshot_dir has the backup's database id and identity_is_full
 * accepts that id, a snapshot has one of the backup's znodes, or the log in log_dir has the
 * backup's latest change. Files that cannot be read are ignored. */
bool backup_is_of_directory(const struct backup_tree *backup, const struct fsops *fs,
                            const char *snapshot_dir, const char *log_dir);

#endif
