/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/backup_origin.h"

#include "common/proto/records.h"
#include "server/core/identity.h"
#include "server/store/snapshot_reader.h"
#include "server/store/txnlog_reader.h"

struct search {
    const struct data_tree *tree;
    bool is_found;
};

/* Checks whether a znode from a snapshot also exists in the backup, with the same czxid and ctime.
 * Returns false on a match, which stops the reading of the snapshot. */
static bool compare_znode(void *arg, struct slice path, struct slice data, int64_t acl_id,
                          const struct persisted_stat *stat)
{
    struct search *s = arg;
    (void)data;
    (void)acl_id;
    const struct znode *n = stat->czxid > 0 ? data_tree_find(s->tree, path) : NULL;
    s->is_found = n && n->stat.czxid == stat->czxid && n->stat.ctime_ms == stat->ctime_ms;
    return !s->is_found;
}

static bool is_in_snapshots(const struct data_tree *tree, const struct fsops *fs, const char *dir)
{
    struct search s = { .tree = tree };
    const struct snapshot_sink sink = { .arg = &s, .node = compare_znode };
    struct version_list list;
    if (version_list_read(fs, dir, VERSION_SNAPSHOT, &list) != 0) {
        return false;
    }
    for (size_t i = list.count; i > 0 && !s.is_found; i--) {
        struct snapshot_info info;
        if (snapshot_read(fs, dir, &list.files[i - 1], &sink, &info) == 0) {
            s.is_found =
                identity_is_full(info.database_id) && info.database_id == tree->database_id;
        }
    }
    version_list_fini(&list);
    return s.is_found;
}

static bool is_in_log(const struct data_tree *tree, const struct fsops *fs, const char *dir)
{
    const struct persisted_stat *last = &tree->root->stat;
    for (const struct znode *n = tree->root; n; n = znode_next_below(tree->root, n)) {
        last = n->stat.czxid > 0 && n->stat.mzxid > last->mzxid ? &n->stat : last;
    }
    struct txnlog_reader *reader;
    struct txnlog_entry entry;
    if (last->mzxid <= 0 || txnlog_reader_open(fs, dir, last->mzxid - 1, 0, &reader) != 0) {
        return false;
    }
    bool is_found = false;
    if (txnlog_reader_next(reader, &entry) == 1) {
        struct wire w;
        struct txn_header hdr;
        wire_init(&w, entry.data, entry.len);
        is_found =
            txn_header_decode(&w, &hdr) && hdr.zxid == last->mzxid && hdr.time_ms == last->mtime_ms;
    }
    txnlog_reader_close(reader);
    return is_found;
}

bool backup_is_of_directory(const struct backup_tree *backup, const struct fsops *fs,
                            const char *snapshot_dir, const char *log_dir)
{
    return is_in_snapshots(backup->tree, fs, snapshot_dir) || is_in_log(backup->tree, fs, log_dir);
}
