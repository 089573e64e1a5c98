/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/txnlog_time.h"

#include <errno.h>
#include <stdlib.h>

#include "common/proto/records.h"
#include "server/store/txnlog.h"
#include "server/store/txnlog_file.h"
#include "server/store/version_dir.h"

/* Reads the header of the first txn in a log file. Returns 1 on success, 0 if the file does not
 * begin with a valid txn or has been purged in the meantime, or -errno. */
static int read_first(const struct fsops *fs, const char *dir, const char *name,
                      struct txn_header *hdr)
{
    struct txnlog_file file;
    struct txnlog_record record;
    char *path = fs_join(dir, name);
    int rc = txnlog_file_open(fs, path, 0, &file);
    free(path);
    if (rc != 0) {
        return rc == -ENOENT ? 0 : rc;
    }
    rc = txnlog_file_record(&file, TXNLOG_HEADER_BYTES, &record);
    if (rc == 0 && record.state == RECORD_OK) {
        struct wire w;
        wire_init(&w, record.data, record.len);
        rc = txn_header_decode(&w, hdr);
    }
    txnlog_file_close(&file);
    return rc;
}

int txnlog_find_file_at(const struct fsops *fs, const char *dir, int64_t wall_ms, int64_t *zxid)
{
    struct version_list logs;
    *zxid = -1;
    int rc = version_list_read(fs, dir, VERSION_LOG, &logs);
    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < logs.count && rc >= 0; i++) {
        struct txn_header first = { 0 };
        rc = read_first(fs, dir, logs.files[i].name, &first);
        if (rc == 1 && first.time_ms > wall_ms) {
            break;
        }
        *zxid = rc == 1 ? first.zxid : *zxid;
    }
    version_list_fini(&logs);
    return rc < 0 ? rc : 0;
}
