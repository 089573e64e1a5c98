/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/discard.h"

#include "server/store/epoch_file.h"
#include "server/store/rebuild.h"
#include "server/store/replaced.h"
#include "server/store/snapshot_tree.h"

int discard_history(const struct fsops *fs, const char *snapshot_dir, const char *log_dir)
{
    const struct data_tree_config config = { 0 };
    struct data_tree *empty = data_tree_new(&config);
    int rc = replaced_keep_all(fs, snapshot_dir, log_dir, -1, REPLACED_BY_NEW_DATABASE);
    rc = rc != 0 ? rc : epochs_write_current(fs, snapshot_dir, 0);
    rc = rc != 0 ? rc : snapshot_write_tree(fs, snapshot_dir, empty, NULL, 0);
    data_tree_free(empty);
    return rc != 0 ? rc : rebuild_new_history(fs, snapshot_dir, log_dir, 0);
}
