/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/txnlog_end.h"

#include <errno.h>
#include <stdlib.h>

#include "common/xalloc.h"
#include "server/store/txnlog_file.h"
#include "server/store/txnlog_keep.h"

static int read_once(const struct fsops *fs, const char *dir, int64_t snapshot_zxid,
                     size_t entry_bytes_max, struct txnlog_end *end)
{
    struct txnlog_reader *reader;
    struct txnlog_entry entry;
    int rc = txnlog_reader_open_end(fs, dir, snapshot_zxid, entry_bytes_max, &reader);
    if (rc != 0) {
        return rc;
    }
    rc = txnlog_reader_next(reader, &entry);
    *end = (struct txnlog_end){ TXNLOG_END_INTACT, txnlog_reader_seen_zxid(reader) };
    if (rc == -EBADMSG) {
        end->state = TXNLOG_END_REFUSED;
        rc = 0;
    } else if (rc == 0 && txnlog_keep_is_needed(fs, dir, reader, entry_bytes_max)) {
        end->state = TXNLOG_END_CUT;
    }
    txnlog_reader_close(reader);
    return rc;
}

int txnlog_end_find(const struct fsops *fs, const char *dir, int64_t snapshot_zxid,
                    size_t entry_bytes_max, struct txnlog_end *end)
{
    int rc = read_once(fs, dir, snapshot_zxid, entry_bytes_max, end);
    if (rc != 0 || end->state == TXNLOG_END_INTACT) {
        return rc;
    }
    int64_t first_zxid = end->zxid;
    rc = read_once(fs, dir, snapshot_zxid, entry_bytes_max, end);
    if (rc == 0 && end->zxid != first_zxid) {
        end->state = TXNLOG_END_INTACT;
        end->zxid = end->zxid > first_zxid ? end->zxid : first_zxid;
    }
    return rc;
}

/* Returns false only if the file is known to have no txn after zxid. */
static bool may_have_txn_after(const struct fsops *fs, const char *dir, size_t entry_bytes_max,
                               const struct version_file *log, int64_t zxid)
{
    struct txnlog_file file;
    int64_t offset;
    char *path = fs_join(dir, log->name);
    int rc = log->zxid > zxid ? 1 : txnlog_file_open(fs, path, entry_bytes_max, &file);
    free(path);
    if (rc == 0) {
        rc = txnlog_file_find_record(&file, 0, zxid, &offset);
        txnlog_file_close(&file);
    }
    return rc != 0;
}

bool txnlog_end_hides_txns(const struct fsops *fs, const char *dir, size_t entry_bytes_max,
                           struct txnlog_end end, int64_t zxid)
{
    struct version_list logs;
    if (end.state == TXNLOG_END_INTACT || zxid < end.zxid) {
        return false;
    }
    if (zxid == end.zxid || version_list_read(fs, dir, VERSION_LOG, &logs) != 0) {
        return true;
    }
    bool hides = logs.count > 0 &&
                 may_have_txn_after(fs, dir, entry_bytes_max, &logs.files[logs.count - 1], zxid);
    version_list_fini(&logs);
    return hides;
}

char *txnlog_end_find_obstacle(const struct fsops *fs, const char *dir, size_t entry_bytes_max,
                               int64_t snapshot_zxid, int64_t zxid)
{
    struct txnlog_reader *reader;
    struct txnlog_entry entry;
    if (snapshot_zxid >= zxid ||
        txnlog_reader_resume(fs, dir, snapshot_zxid, entry_bytes_max, &reader) != 0) {
        return NULL;
    }
    int rc;
    do {
        rc = txnlog_reader_next(reader, &entry);
    } while (rc == 1 && entry.zxid < zxid);
    char *error = rc == -EBADMSG || rc == -ENODATA ? xstrdup(txnlog_reader_error(reader)) : NULL;
    txnlog_reader_close(reader);
    return error;
}
