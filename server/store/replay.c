/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/replay.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/proto/path.h"
#include "common/xalloc.h"
#include "server/store/snapshot_tree.h"
#include "server/store/txnlog_time.h"

int replay_fail(struct replay *r, int rc, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    char *error = xvasprintf(fmt, ap);
    va_end(ap);
    free(r->error);
    r->error = error;
    return rc;
}

/* Sets r->branch_zxid to the first zxid in dir, which holds txns that were truncated from the log.
 * Removes the snapshots at or after that zxid from r->snapshots, because they belong to the history
 * that replaced those txns. */
static int find_branch(struct replay *r, const char *dir)
{
    struct version_list logs;
    int rc = version_list_read(r->options.fs, dir, VERSION_LOG, &logs);
    if (rc != 0) {
        return replay_fail(r, rc, "cannot list %s: %s", dir, strerror(-rc));
    }
    if (logs.count > 0) {
        r->branch_zxid = logs.files[0].zxid;
    }
    version_list_fini(&logs);
    struct version_list *snapshots = &r->snapshots;
    while (snapshots->count > 0 && snapshots->files[snapshots->count - 1].zxid >= r->branch_zxid) {
        free(snapshots->files[--snapshots->count].name);
    }
    if (snapshots->count == 0 || r->branch_zxid == INT64_MAX) {
        return replay_fail(
            r, -ENOENT,
            "%s has no snapshot, and version-2 no longer has one from before its txns; "
            "zkserver txnlog dump prints them",
            dir);
    }
    return 0;
}

int replay_init(struct replay *r, const struct replay_options *options)
{
    const struct replay_files *f = &options->files;
    *r = (struct replay){
        .options = *options,
        .log_dir = f->log_dir ? f->log_dir : f->snapshot_dir,
        .branch_zxid = INT64_MAX,
        .tree = data_tree_new(&options->tree),
    };
    if (f->backup) {
        r->snapshots = (struct version_list){ xmemdup(f->backup, sizeof(*f->backup)), 1 };
        r->snapshots.files[0].name = xstrdup(f->backup->name);
        return 0;
    }
    int rc = version_list_read(options->fs, f->snapshot_dir, VERSION_SNAPSHOT, &r->snapshots);
    if (rc != 0) {
        return replay_fail(r, rc, "cannot list %s: %s", f->snapshot_dir, strerror(-rc));
    }
    if (r->snapshots.count == 0) {
        return replay_fail(r, -ENOENT, "%s has no snapshot", f->snapshot_dir);
    }
    return f->branch_dir ? find_branch(r, f->branch_dir) : 0;
}

void replay_fini(struct replay *r)
{
    txnlog_reader_close(r->reader);
    data_tree_free(r->tree);
    version_list_fini(&r->snapshots);
    free(r->error);
}

int replay_find_file_at(const struct replay *r, int64_t wall_ms, int64_t *zxid)
{
    const struct replay_files *f = &r->options.files;
    int rc = 0;
    *zxid = -1;
    if (f->branch_dir) {
        rc = txnlog_find_file_at(r->options.fs, f->branch_dir, wall_ms, zxid);
    }
    if (rc == 0 && *zxid < 0 && f->log_dir) {
        rc = txnlog_find_file_at(r->options.fs, f->log_dir, wall_ms, zxid);
    }
    return rc;
}

/* Returns the number of deleted children of the znode n. If n was created at or before gap_zxid, a
 * hash of its czxid is added. The stored cversion counts how many children were ever created, so
 * the number of deletions is cversion minus the number of current children. */
static uint64_t sum_own_deletions(const struct znode *n, int64_t gap_zxid)
{
    uint64_t count = (uint32_t)n->stat.cversion - (uint32_t)n->num_children;
    return n->stat.czxid > gap_zxid ? count
                                    : count + hash_bytes(&n->stat.czxid, sizeof(int64_t), 1);
}

static const struct znode *find_nearest(const struct data_tree *tree, const char *path)
{
    struct slice at = slice_of_str(path);
    const struct znode *n;
    struct slice name;
    while ((n = data_tree_find(tree, at)) == NULL && path_split(at, &at, &name)) {
    }
    return n ? n : tree->root;
}

/* If the subtree's root is missing, or was created after gap_zxid, the checksum also covers its
 * ancestors, because only they show whether an earlier root was deleted. */
uint64_t replay_sum_deletions(const struct replay *r, const char *path, int64_t gap_zxid)
{
    const struct znode *top = data_tree_find(r->tree, slice_of_str(path));
    uint64_t sum = 0;
    for (const struct znode *n = top; n; n = znode_next_below(top, n)) {
        sum += sum_own_deletions(n, gap_zxid);
    }
    if (top && top->stat.czxid <= gap_zxid) {
        return sum;
    }
    for (const struct znode *n = top ? top->parent : find_nearest(r->tree, path); n;
         n = n->parent) {
        sum += sum_own_deletions(n, gap_zxid);
        if (n->stat.czxid <= gap_zxid) {
            break;
        }
    }
    return sum;
}

uint64_t replay_sum_subtree(const struct replay *r, const char *path)
{
    const struct znode *top = data_tree_find(r->tree, slice_of_str(path));
    if (!top) {
        return replay_sum_deletions(r, path, INT64_MAX);
    }
    uint64_t sum = 0;
    for (const struct znode *n = top; n; n = znode_next_below(top, n)) {
        const struct persisted_stat *s = &n->stat;
        const int64_t fields[] = { s->czxid, s->mzxid, s->pzxid, s->aversion, s->cversion };
        sum += hash_bytes(fields, sizeof(fields), 0) | 1;
    }
    return sum;
}

size_t replay_count_snapshots(const struct replay *r, int64_t zxid)
{
    size_t count = 0;
    while (count < r->snapshots.count && r->snapshots.files[count].zxid <= zxid) {
        count++;
    }
    return count;
}

static bool skips_snapshot(const struct replay *r)
{
    return version_list_has_between(&r->snapshots, r->previous_zxid, r->zxid);
}

size_t replay_find_oldest(struct replay *r, int64_t *time_ms)
{
    for (size_t i = 0; i < r->snapshots.count; i++) {
        struct txn txn;
        replay_seek(r, r->snapshots.files[i].zxid);
        if (replay_read(r, &txn) == 1 && !skips_snapshot(r)) {
            *time_ms = r->time_ms;
            return i;
        }
    }
    *time_ms = 0;
    return r->snapshots.count - 1;
}

int replay_load(struct replay *r, size_t index)
{
    const struct version_file *file = &r->snapshots.files[index];
    struct session_map sessions;
    session_map_init(&sessions);
    const char *dir = r->options.files.snapshot_dir;
    int rc = snapshot_load_tree(r->options.fs, dir, file, r->tree, &sessions, &r->info);
    session_map_fini(&sessions);
    if (rc != 0) {
        return replay_fail(r, rc, "cannot load %s/%s: %s", dir, file->name,
                           rc == -EBADMSG ? r->info.reason : strerror(-rc));
    }
    r->digest = REPLAY_UNVERIFIED;
    r->epoch_end_zxid = -1;
    replay_seek(r, file->zxid);
    return 0;
}

static void close_reader(struct replay *r)
{
    txnlog_reader_close(r->reader);
    r->reader = NULL;
}

void replay_seek(struct replay *r, int64_t zxid)
{
    close_reader(r);
    r->zxid = zxid;
    r->time_ms = 0;
}

static int fail_gap(struct replay *r, int64_t zxid)
{
    return replay_fail(r, -ENODATA, "the log in %s has a gap after zxid 0x%" PRIx64, r->log_dir,
                       (uint64_t)zxid);
}

static int read_from(struct replay *r, const char *dir, struct txnlog_entry *entry)
{
    if (!r->reader) {
        int rc = txnlog_reader_resume(r->options.fs, dir, r->zxid,
                                      2 * r->options.files.frame_bytes_max, &r->reader);
        if (rc != 0) {
            return replay_fail(r, rc, "cannot list %s: %s", dir, strerror(-rc));
        }
    }
    int rc = txnlog_reader_next(r->reader, entry);
    if (rc < 0) {
        rc = rc == -ENODATA ? fail_gap(r, r->zxid)
                            : replay_fail(r, rc, "%s", txnlog_reader_error(r->reader));
        close_reader(r);
    }
    return rc;
}

static int read_entry(struct replay *r, struct txnlog_entry *entry)
{
    const struct replay_files *f = &r->options.files;
    if (f->backup) {
        return 0;
    }
    if (!f->branch_dir || r->zxid < r->branch_zxid - 1) {
        int rc = read_from(r, f->log_dir, entry);
        if (!f->branch_dir || rc < 0 || (rc == 1 && entry->zxid < r->branch_zxid)) {
            return rc;
        }
    }
    if (r->zxid < r->branch_zxid) {
        close_reader(r);
    }
    return read_from(r, f->branch_dir, entry);
}

int replay_read(struct replay *r, struct txn *txn)
{
    struct txnlog_entry entry = { 0 };
    int rc = read_entry(r, &entry);
    /* The end of the log can look damaged while a running server is appending to it. Real damage
     * persists, so the read is retried. If the last txn read was logged after this replay began,
     * the replay does not need any later txns, and simply ends here. */
    if (rc == -EBADMSG && r->time_ms > r->options.now_ms) {
        return 0;
    }
    for (int retries = 2; rc == -EBADMSG && retries > 0; retries--) {
        rc = read_entry(r, &entry);
    }
    if (rc != 1) {
        return rc;
    }
    if (!txn_decode(entry.data, entry.len, txn)) {
        return replay_fail(r, -EBADMSG, "cannot decode the txn of zxid 0x%" PRIx64 " in %s",
                           (uint64_t)entry.zxid, r->log_dir);
    }
    r->previous_zxid = r->zxid;
    r->zxid = entry.zxid;
    r->time_ms = txn->hdr.time_ms;
    return 1;
}

int replay_check(struct replay *r, const struct txn *txn)
{
    bool begins_epoch = r->zxid != r->previous_zxid + 1;
    int64_t checked_zxid = replay_awaits_digest(r) ? r->epoch_end_zxid : r->previous_zxid;
    bool awaits_digest = txn->hdr.type == OP_ERROR && (begins_epoch || replay_awaits_digest(r));
    r->epoch_end_zxid = awaits_digest ? checked_zxid : -1;
    bool is_comparable = txn->has_digest && txn->digest.version == TXN_DIGEST_VERSION &&
                         !r->options.files.ignores_digests;
    if (is_comparable && (uint64_t)txn->digest.digest == r->tree->digest) {
        r->digest = REPLAY_AGREES;
        r->agreed_zxid = r->zxid > r->agreed_zxid ? r->zxid : r->agreed_zxid;
        return 0;
    }
    if (begins_epoch && skips_snapshot(r)) {
        return fail_gap(r, r->previous_zxid);
    }
    if (is_comparable && r->digest == REPLAY_AGREES) {
        return replay_fail(r, -ENODATA,
                           "the log in %s has a gap after zxid 0x%" PRIx64
                           ", or continues another history (digest mismatch)",
                           r->log_dir, (uint64_t)checked_zxid);
    }
    r->digest = is_comparable ? REPLAY_DIFFERS : r->digest;
    return 0;
}
