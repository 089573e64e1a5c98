/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/backup_tree.h"

#include <stdlib.h>

#include "server/store/snapshot_tree.h"
#include "server/tree/mutant.h"

/* ---- the newest zxid ------------------------------------------------------------------------- */

static bool look_at_node(void *arg, struct slice path, struct slice data, int64_t acl_id,
                         const struct persisted_stat *stat)
{
    (void)path;
    (void)data;
    (void)acl_id;
    int64_t *newest = arg;
    int64_t zxid = stat->mzxid > stat->pzxid ? stat->mzxid : stat->pzxid;
    *newest = zxid > *newest ? zxid : *newest;
    return true;
}

/* Determines the zxid of a snapshot. `info` is the result of reading the snapshot. The zxid
 * normally comes from `info` or from the file's name, but an operator may have renamed the file. If
 * neither has the zxid, this function reads the file again to find the latest zxid of its
 * znodes. */
static int find_zxid(const struct fsops *fs, const char *dir, const struct version_file *file,
                     const struct snapshot_info *info, int64_t *zxid)
{
    struct snapshot_sink sink = { .arg = zxid, .node = look_at_node };
    struct snapshot_info unused;
    *zxid = info->last_zxid > 0 ? info->last_zxid : file->zxid;
    return *zxid > 0 ? 0 : snapshot_read(fs, dir, file, &sink, &unused);
}

int backup_find_zxid(const struct fsops *fs, const char *dir, const struct version_file *file,
                     int64_t *zxid, const char **reason)
{
    int64_t newest = 0;
    struct snapshot_sink sink = { .arg = &newest, .node = look_at_node };
    struct snapshot_info info = { 0 };
    int rc = snapshot_read(fs, dir, file, &sink, &info);
    *zxid = info.last_zxid > 0 ? info.last_zxid : newest;
    *reason = info.reason;
    return rc;
}

/* ---- reading --------------------------------------------------------------------------------- */

static bool is_nobodys(void *arg, int64_t session_id)
{
    (void)arg;
    (void)session_id;
    return false;
}

int backup_tree_read(const struct fsops *fs, const char *dir, const struct version_file *file,
                     bool extended_types, struct backup_tree *out, const char **reason)
{
    const struct data_tree_config config = { .extended_types = extended_types };
    struct snapshot_info info = { 0 };
    struct session_map sessions;
    int64_t zxid;
    *reason = NULL;
    session_map_init(&sessions);
    struct data_tree *tree = data_tree_new(&config);
    int rc = snapshot_load_tree(fs, dir, file, tree, &sessions, &info);
    if (rc == 0) {
        rc = find_zxid(fs, dir, file, &info, &zxid);
    }
    if (rc == 0) {
        tree->last_zxid = zxid;
        *out = (struct backup_tree){ .tree = tree, .zxid = zxid };
        free(session_map_list(&sessions, &out->session_count));
        out->ephemeral_count = MUTANT(D5) ? 0 : data_tree_kill_orphans(tree, is_nobodys, NULL);
    } else {
        *reason = info.reason;
        data_tree_free(tree);
    }
    session_map_fini(&sessions);
    return rc;
}

void backup_tree_fini(struct backup_tree *backup)
{
    data_tree_free(backup->tree);
}

int backup_tree_write(const struct backup_tree *backup, const struct fsops *fs, const char *dir,
                      int64_t zxid)
{
    backup->tree->last_zxid = zxid;
    return snapshot_write_tree(fs, dir, backup->tree, NULL, 0);
}
