/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_BACKUP_TREE_H
#define SERVER_STORE_BACKUP_TREE_H

/*
 * Loads a backup snapshot as the tree from which a restored server will start. The sessions in the
 * snapshot are dropped. Their ephemeral znodes are dropped too, because nothing would ever delete
 * those znodes.
 */
#include "server/store/fsops.h"
#include "server/store/version_dir.h"

struct data_tree;

struct backup_tree {
    struct data_tree *tree; /* owned */
    /* The zxid of the snapshot. It comes from the file's content, or else from the file's name, or
     * else from the most recently changed znode. */
    int64_t zxid;
    size_t session_count;
    int64_t ephemeral_count;
};

/* Reads a snapshot file in dir, which may have any name. Returns 0 on success, and the caller must
 * then free *out with backup_tree_fini. Returns -EBADMSG if the file is not a complete snapshot,
 * and sets *reason to static text that explains why. Returns another -errno for other failures. */
int backup_tree_read(const struct fsops *fs, const char *dir, const struct version_file *file,
                     bool extended_types, struct backup_tree *out, const char **reason);
void backup_tree_fini(struct backup_tree *backup);
/* Writes the backup's tree durably to the file snapshot.<zxid> in dir. Returns 0 or -errno. */
int backup_tree_write(const struct backup_tree *backup, const struct fsops *fs, const char *dir,
                      int64_t zxid);

/* Finds the zxid of a snapshot by reading the file, for a snapshot whose name does not contain the
 * zxid. Returns 0 or -errno. Sets *reason to static text that explains a failure, or to NULL. */
int backup_find_zxid(const struct fsops *fs, const char *dir, const struct version_file *file,
                     int64_t *zxid, const char **reason);

#endif
