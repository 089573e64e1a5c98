/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/purge.h"

#include <errno.h>
#include <stdlib.h>

#include "server/core/zxid.h"
#include "server/store/disk_space.h"
#include "server/store/replaced.h"
#include "server/store/snapshot_reader.h"
#include "server/store/txnlog_time.h"

/* Finds the oldest snapshot to keep. 1 found, 0 there are too few, -errno; *zxid is the result for
 * 1 only. */
static int find_oldest_kept(const struct fsops *fs, const char *dir,
                            const struct version_list *list, size_t retain_count, int64_t *zxid)
{
    size_t valid_count = 0;
    for (size_t i = list->count; i > 0; i--) {
        const struct version_file *file = &list->files[i - 1];
        struct snapshot_info info;
        int rc = snapshot_read(fs, dir, file, &snapshot_sink_none, &info);
        if (rc != 0 && rc != -EBADMSG) {
            return rc;
        }
        /* The same snapshot packed and unpacked counts once. */
        if (rc == 0 && (valid_count == 0 || file->zxid != *zxid)) {
            valid_count++;
            *zxid = file->zxid;
        }
        if (valid_count == retain_count) {
            return 1;
        }
    }
    return 0;
}

static int remove_file(const struct fsops *fs, const char *dir, const char *name, size_t *count)
{
    char *path = fs_join(dir, name);
    int rc = fs->unlink(fs->ctx, path);
    free(path);
    if (rc == 0) {
        ++*count;
    }
    return rc == -ENOENT ? 0 : rc;
}

/* Oldest first, so that what remains after an interruption has no hole. */
static int remove_snapshots(const struct fsops *fs, const char *dir,
                            const struct version_list *list, int64_t oldest_kept, size_t *count)
{
    int rc = 0;
    for (size_t i = 0; i < list->count && rc == 0 && list->files[i].zxid < oldest_kept; i++) {
        rc = remove_file(fs, dir, list->files[i].name, count);
    }
    return rc;
}

static int remove_logs(const struct fsops *fs, const char *dir, int64_t oldest_kept, size_t *count)
{
    struct version_list list;
    int rc = version_list_read(fs, dir, VERSION_LOG, &list);
    if (rc != 0) {
        return rc;
    }
    /* A file goes if the one behind it still begins at or before the snapshot: that one straddles.
     */
    for (size_t i = 0; i + 1 < list.count && rc == 0 && list.files[i + 1].zxid <= oldest_kept;
         i++) {
        rc = remove_file(fs, dir, list.files[i].name, count);
    }
    version_list_fini(&list);
    return rc;
}

/* Lowers *oldest_kept to a whole snapshot from before since_ms. Returns as find_oldest_kept. */
static int keep_since(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                      struct version_list older, int64_t since_ms, int64_t *oldest_kept)
{
    int64_t zxid;
    int rc = txnlog_find_file_at(fs, log_dir, since_ms, &zxid);
    if (rc != 0 || zxid >= *oldest_kept) {
        return rc != 0 ? rc : 1;
    }
    while (older.count > 0 && older.files[older.count - 1].zxid > zxid) {
        older.count--;
    }
    return find_oldest_kept(fs, snapshot_dir, &older, 1, oldest_kept);
}

int64_t purge_since_ms(int64_t now_ms, int64_t retain_ms)
{
    return retain_ms > 0 ? now_ms - retain_ms : INT64_MAX;
}

int purge_run_since(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                    size_t retain_count, int64_t since_ms, struct purge_result *result)
{
    *result = (struct purge_result){ 0, 0 };
    size_t retain = retain_count < PURGE_RETAIN_MIN ? PURGE_RETAIN_MIN : retain_count;
    struct version_list snapshots;
    int rc = version_list_read(fs, snapshot_dir, VERSION_SNAPSHOT, &snapshots);
    if (rc != 0) {
        return rc;
    }
    int64_t oldest_kept = 0;
    rc = find_oldest_kept(fs, snapshot_dir, &snapshots, retain, &oldest_kept);
    if (rc == 1 && since_ms != INT64_MAX) {
        rc = keep_since(fs, snapshot_dir, log_dir, snapshots, since_ms, &oldest_kept);
    }
    if (rc == 1) {
        /* Snapshots first: one without its logs would be a trap, logs without a snapshot are not.
         */
        rc = remove_snapshots(fs, snapshot_dir, &snapshots, oldest_kept, &result->snapshots);
        if (rc == 0) {
            rc = remove_logs(fs, log_dir, oldest_kept, &result->logs);
        }
    }
    version_list_fini(&snapshots);
    return rc;
}

/* A lower bound, since zxids do not show where an epoch has ended. */
static int64_t count_txns(int64_t after_zxid, int64_t zxid)
{
    return zxid_epoch(after_zxid) == zxid_epoch(zxid) ? zxid - after_zxid : zxid_counter(zxid);
}

/* Returns 0 if the size cannot be read. */
static int64_t file_bytes(const struct fsops *fs, const char *dir, const char *name)
{
    int64_t bytes = 0;
    char *path = fs_join(dir, name);
    int fd = fs->open(fs->ctx, path, FS_READ);
    if (fd >= 0) {
        bytes = fs->size(fs->ctx, fd, &bytes) == 0 ? bytes : 0;
        fs->close(fs->ctx, fd);
    }
    free(path);
    return bytes;
}

/* Sums the logs that begin between two snapshots. Each snapshot rolls the log. */
static int64_t count_log_bytes(const struct fsops *fs, const char *dir,
                               const struct version_list *logs, int64_t after_zxid, int64_t zxid)
{
    int64_t sum = 0;
    for (size_t i = 0; i < logs->count && logs->files[i].zxid <= zxid; i++) {
        sum += logs->files[i].zxid > after_zxid ? file_bytes(fs, dir, logs->files[i].name) : 0;
    }
    return sum;
}

size_t purge_count_early(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                         size_t retain_count, struct purge_early limits, int64_t now_ms)
{
    struct version_list list = { 0 };
    struct version_list logs = { 0 };
    int64_t young_zxid = 0;
    size_t early = 0;
    if (txnlog_find_file_at(fs, log_dir, now_ms - PURGE_YOUNG_MS, &young_zxid) != 0 ||
        version_list_read(fs, log_dir, VERSION_LOG, &logs) != 0 ||
        version_list_read(fs, snapshot_dir, VERSION_SNAPSHOT, &list) != 0) {
        early = PURGE_EARLY_MAX;
    }
    for (size_t i = list.count;
         early < PURGE_EARLY_MAX && i > 1 && list.count - i < retain_count + early; i--) {
        int64_t previous = list.files[i - 2].zxid;
        int64_t zxid = list.files[i - 1].zxid;
        early += zxid >= young_zxid && count_txns(previous, zxid) < limits.txns &&
                 (limits.log_bytes <= 0 ||
                  count_log_bytes(fs, log_dir, &logs, previous, zxid) < limits.log_bytes);
    }
    version_list_fini(&list);
    version_list_fini(&logs);
    return early;
}

int purge_before(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                 int64_t zxid, struct purge_result *result)
{
    struct version_list snapshots;
    int rc = version_list_read(fs, snapshot_dir, VERSION_SNAPSHOT, &snapshots);
    if (rc == 0) {
        rc = remove_snapshots(fs, snapshot_dir, &snapshots, zxid, &result->snapshots);
        version_list_fini(&snapshots);
    }
    /* Also the log that ends exactly at the snapshot, which purge_run_since keeps as Apache's purge does. */
    return rc != 0 ? rc : remove_logs(fs, log_dir, zxid + 1, &result->logs);
}

/* ---- by free space --------------------------------------------------------------------------- */

static int64_t newest_snapshot_bytes(const struct fsops *fs, const char *dir)
{
    struct version_list list;
    int64_t bytes = 0;
    if (version_list_read(fs, dir, VERSION_SNAPSHOT, &list) != 0) {
        return 0;
    }
    if (list.count > 0) {
        bytes = file_bytes(fs, dir, list.files[list.count - 1].name);
    }
    version_list_fini(&list);
    return bytes;
}

static bool is_low(const struct fsops *fs, const char *dir, int64_t snapshot_bytes)
{
    struct fs_space space;
    return fs->space(fs->ctx, dir, &space) == 0 && disk_space_is_low(space, snapshot_bytes);
}

bool purge_is_space_low(const struct fsops *fs, const char *snapshot_dir, const char *log_dir)
{
    return is_low(fs, snapshot_dir, newest_snapshot_bytes(fs, snapshot_dir)) ||
           is_low(fs, log_dir, 0);
}

/* Disk space of the files that are not needed from the snapshot of zxid on. */
static int64_t sum_before(const struct fsops *fs, const char *dir, enum version_kind kind,
                          int64_t zxid)
{
    struct version_list list;
    int64_t sum = 0;
    if (version_list_read(fs, dir, kind, &list) != 0) {
        return 0;
    }
    for (size_t i = 0; i < list.count; i++) {
        bool is_old = list.files[i].zxid < zxid;
        if (kind == VERSION_LOG && zxid != INT64_MAX) {
            is_old = i + 1 < list.count && list.files[i + 1].zxid <= zxid + 1;
        }
        char *path = fs_join(dir, list.files[i].name);
        int64_t bytes;
        if (is_old && fs->used_bytes(fs->ctx, path, &bytes) == 0) {
            sum += bytes;
        }
        free(path);
    }
    version_list_fini(&list);
    return sum;
}

bool purge_would_help(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                      int64_t zxid)
{
    struct fs_space snapshots;
    struct fs_space logs;
    if (!purge_is_space_low(fs, snapshot_dir, log_dir) ||
        fs->space(fs->ctx, snapshot_dir, &snapshots) != 0 ||
        fs->space(fs->ctx, log_dir, &logs) != 0) {
        return false;
    }
    int64_t newest_bytes = newest_snapshot_bytes(fs, snapshot_dir);
    int64_t snapshot_bytes = sum_before(fs, snapshot_dir, VERSION_SNAPSHOT, zxid);
    int64_t log_bytes = sum_before(fs, log_dir, VERSION_LOG, zxid);
    if (zxid == INT64_MAX) {
        snapshot_bytes = snapshot_bytes > newest_bytes ? snapshot_bytes - newest_bytes : 0;
    }
    /* Two disks of equal size pass for one, which errs towards purging. */
    if (snapshots.total_bytes == logs.total_bytes) {
        snapshot_bytes += log_bytes;
        log_bytes = snapshot_bytes;
    }
    return disk_space_wants_purge(snapshots, newest_bytes, snapshot_bytes) ||
           disk_space_wants_purge(logs, 0, log_bytes);
}

int purge_for_space(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                    struct purge_result *result)
{
    *result = (struct purge_result){ 0, 0 };
    if (!purge_is_space_low(fs, snapshot_dir, log_dir)) {
        return 0;
    }
    struct version_list snapshots;
    int rc =
        replaced_release_bases(fs, snapshot_dir, log_dir); /* their links would keep the space */
    rc = rc != 0 ? rc : version_list_read(fs, snapshot_dir, VERSION_SNAPSHOT, &snapshots);
    if (rc != 0) {
        return rc;
    }
    /* The names are asked first, since finding a whole snapshot means reading it. */
    int64_t newest_whole = -1;
    if (snapshots.count > 0 &&
        purge_would_help(fs, snapshot_dir, log_dir, snapshots.files[snapshots.count - 1].zxid)) {
        int found = find_oldest_kept(fs, snapshot_dir, &snapshots, 1, &newest_whole);
        rc = found < 0 ? found : 0;
    }
    for (size_t i = 0; rc == 0 && i < snapshots.count && snapshots.files[i].zxid <= newest_whole &&
                       purge_would_help(fs, snapshot_dir, log_dir, newest_whole);
         i++) {
        rc = purge_before(fs, snapshot_dir, log_dir, snapshots.files[i].zxid, result);
    }
    version_list_fini(&snapshots);
    return rc;
}
