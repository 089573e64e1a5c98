/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/txnlog_repeat.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "server/store/txnlog.h"

static int search(struct txnlog_repeat *r, int64_t offset, int64_t end,
                  const struct txnlog_record *record)
{
    while (offset < end) {
        struct txnlog_record earlier;
        int rc = txnlog_file_record(&r->file, offset, &earlier);
        if (rc != 0 || earlier.state != RECORD_OK) {
            return rc;
        }
        offset = earlier.end;
        if (earlier.len == record->len && memcmp(earlier.data, record->data, record->len) == 0) {
            r->offset = offset;
            return 1;
        }
    }
    return 0;
}

int txnlog_repeat_find(struct txnlog_repeat *r, const struct fsops *fs, const char *path,
                       int64_t end, const struct txnlog_record *record)
{
    int rc = r->path && strcmp(r->path, path) == 0 ? search(r, r->offset, end, record) : 0;
    if (rc != 0) {
        return rc;
    }
    txnlog_repeat_fini(r);
    rc = txnlog_file_open(fs, path, 0, &r->file);
    if (rc != 0) {
        return rc;
    }
    r->path = xstrdup(path);
    r->offset = TXNLOG_HEADER_BYTES;
    return search(r, r->offset, end, record);
}

void txnlog_repeat_fini(struct txnlog_repeat *r)
{
    if (r->path) {
        txnlog_file_close(&r->file);
        free(r->path);
        r->path = NULL;
    }
}
