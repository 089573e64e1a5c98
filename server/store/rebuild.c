/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/rebuild.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "server/store/doubt.h"
#include "server/store/log_pair.h"
#include "server/store/replaced.h"
#include "server/store/txnlog_truncate.h"
#include "server/store/version_dir.h"

/* Removes the files of one kind whose zxid is above zxid and is not spared_zxid, newest first, durably. */
static int remove_newer_but(const struct fsops *fs, const char *dir, enum version_kind kind,
                            int64_t zxid, int64_t spared_zxid)
{
    struct version_list list;
    int rc = version_list_read(fs, dir, kind, &list);
    if (rc != 0) {
        return rc;
    }
    for (size_t i = list.count; rc == 0 && i > 0 && list.files[i - 1].zxid > zxid; i--) {
        if (list.files[i - 1].zxid != spared_zxid) {
            char *path = fs_join(dir, list.files[i - 1].name);
            rc = fs->unlink(fs->ctx, path);
            free(path);
        }
    }
    version_list_fini(&list);
    return rc != 0 ? rc : fs->fsync_dir(fs->ctx, dir);
}

static int remove_newer(const struct fsops *fs, const char *dir, enum version_kind kind,
                        int64_t zxid)
{
    return remove_newer_but(fs, dir, kind, zxid, -1);
}

/* Some installations let the server write only inside version-2, and it must still be able to rejoin there. */
static int check_kept(const char *log_dir, int rc)
{
    if (rc != -EACCES && rc != -EPERM && rc != -EROFS) {
        return rc;
    }
    log_warn("store", "cannot keep a copy of the history that the leader replaces in %s: %s",
             log_dir, strerror(-rc));
    return 0;
}

/* The zxid of the newest snapshot at or below zxid, or -ENOENT. */
static int find_base(const struct fsops *fs, const char *dir, int64_t zxid, int64_t *base)
{
    struct version_list list;
    int rc = version_list_read(fs, dir, VERSION_SNAPSHOT, &list);
    if (rc != 0) {
        return rc;
    }
    rc = -ENOENT;
    for (size_t i = 0; i < list.count && list.files[i].zxid <= zxid; i++) {
        *base = list.files[i].zxid;
        rc = 0;
    }
    version_list_fini(&list);
    return rc;
}

/* Does the log go on from the snapshot base, without a gap, to exactly zxid? */
static int check_log_leads_to(const struct fsops *fs, const char *log_dir, int64_t base,
                              int64_t zxid, size_t entry_bytes_max)
{
    struct txnlog_reader *reader;
    struct txnlog_entry entry;
    int rc = txnlog_reader_resume(fs, log_dir, base, entry_bytes_max, &reader);
    if (rc != 0) {
        return rc;
    }
    int64_t last = base;
    while (last < zxid && (rc = txnlog_reader_next(reader, &entry)) == 1) {
        last = entry.zxid;
    }
    txnlog_reader_close(reader);
    if (rc < 0 && rc != -ENODATA && rc != -EBADMSG) {
        return rc;
    }
    return last == zxid ? 0 : -ENOENT;
}

int rebuild_truncate(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                     int64_t zxid, size_t entry_bytes_max)
{
    int64_t base;
    int rc = find_base(fs, snapshot_dir, zxid, &base);
    if (rc == 0) {
        rc = check_log_leads_to(fs, log_dir, base, zxid, entry_bytes_max);
    }
    if (rc == 0) {
        rc = check_kept(log_dir,
                        replaced_keep_branch(fs, snapshot_dir, log_dir, zxid, entry_bytes_max));
    }
    if (rc == 0) {
        rc = doubt_lower_mark(fs, log_dir, zxid);
    }
    if (rc == 0) {
        rc = remove_newer(fs, snapshot_dir, VERSION_SNAPSHOT, zxid);
    }
    if (rc != 0) {
        return rc;
    }
    /* Up to a snapshot of just this zxid nothing of the log is needed, and it may begin only behind it. */
    bool is_snapshot = base == zxid;
    if (is_snapshot) {
        rc = remove_newer(fs, log_dir, VERSION_LOG, zxid);
    }
    if (rc == 0) {
        rc = txnlog_truncate(fs, log_dir, zxid, entry_bytes_max);
    }
    return is_snapshot && rc == -ENOENT ? 0 : rc;
}

int rebuild_from_snapshot(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                          int64_t zxid)
{
    int rc = doubt_lower_mark(fs, log_dir, zxid);
    rc = rc != 0 ? rc : remove_newer(fs, log_dir, VERSION_LOG, -1);
    if (rc == 0) {
        rc = remove_newer(fs, snapshot_dir, VERSION_SNAPSHOT, zxid);
    }
    rc = rc != 0 ? rc : doubt_set_mark(fs, log_dir, zxid); /* a full disk has room only now */
    return rc != 0 ? rc : log_pair_begin(fs, snapshot_dir, log_dir);
}

int rebuild_new_history(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                        int64_t zxid)
{
    int rc = rebuild_from_snapshot(fs, snapshot_dir, log_dir, zxid);
    return rc != 0 ? rc : remove_newer_but(fs, snapshot_dir, VERSION_SNAPSHOT, -1, zxid);
}

/* -ENOENT or -EBADMSG if the log cannot be cut there. */
static int keep_until(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                      int64_t zxid, int64_t shared_zxid, size_t entry_bytes_max)
{
    int64_t logged_zxid = 0;
    int rc = txnlog_find_last(fs, log_dir, entry_bytes_max, &logged_zxid);
    rc = rc != 0 ? rc : doubt_set_mark(fs, log_dir, zxid);
    if (rc == 0) {
        rc = remove_newer_but(fs, snapshot_dir, VERSION_SNAPSHOT, shared_zxid, zxid);
    }
    if (rc == 0 && logged_zxid > shared_zxid) {
        rc = txnlog_truncate(fs, log_dir, shared_zxid, entry_bytes_max);
    }
    return rc != 0 ? rc : log_pair_begin(fs, snapshot_dir, log_dir);
}

int rebuild_before_snap(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                        int64_t shared_zxid, size_t entry_bytes_max)
{
    int rc = shared_zxid > 0
                 ? replaced_keep_branch(fs, snapshot_dir, log_dir, shared_zxid, entry_bytes_max)
                 : replaced_keep_all(fs, snapshot_dir, log_dir, -1, REPLACED_BY_LEADER);
    return check_kept(log_dir, rc);
}

int rebuild_after_snap(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                       int64_t zxid, int64_t shared_zxid, size_t entry_bytes_max)
{
    if (shared_zxid > 0) {
        int rc = keep_until(fs, snapshot_dir, log_dir, zxid, shared_zxid, entry_bytes_max);
        if (rc != -ENOENT && rc != -EBADMSG) {
            return rc;
        }
        rc = check_kept(log_dir,
                        replaced_keep_all(fs, snapshot_dir, log_dir, zxid, REPLACED_BY_LEADER));
        if (rc != 0) {
            return rc;
        }
    }
    return rebuild_new_history(fs, snapshot_dir, log_dir, zxid);
}
