/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_BACKUP_TREE_H
#define SERVER_STORE_BACKUP_TREE_H

/*
 * A snapshot that is to begin a new history: the tree without the sessions of its time, and without their
 * ephemeral znodes, since nobody would ever delete these.
 */
#include "server/store/fsops.h"
#include "server/store/version_dir.h"

struct data_tree;

struct backup_tree {
    struct data_tree *tree; /* owned */
    int64_t zxid;           /* of the snapshot: by its content, by its name, or else the newest of its znodes */
    size_t session_count;
    int64_t ephemeral_count;
};

/* Reads file of dir, which may have any name. 0; -EBADMSG: not a whole snapshot, *reason says why, static text; or
 * another -errno. On success free it with backup_tree_fini. */
int backup_tree_read(const struct fsops *fs, const char *dir, const struct version_file *file,
                     bool extended_types, struct backup_tree *out, const char **reason);
void backup_tree_fini(struct backup_tree *backup);
/* Writes snapshot.<zxid> into dir, durably. 0 or -errno. */
int backup_tree_write(const struct backup_tree *backup, const struct fsops *fs, const char *dir,
                      int64_t zxid);

/* Reads the zxid of a snapshot whose name does not have it. 0 or -errno; *reason is static text, or NULL. */
int backup_find_zxid(const struct fsops *fs, const char *dir, const struct version_file *file,
                     int64_t *zxid, const char **reason);

#endif
