/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/given_up.h"

#include <inttypes.h>
#include <stdlib.h>

#include "common/clock.h"
#include "common/proto/txn.h"
#include "common/xalloc.h"
#include "server/core/zxid.h"
#include "server/store/advice.h"
#include "server/store/replaced.h"
#include "server/store/txnlog_reader.h"

int64_t given_up_estimate_shared(const struct data_tree *leaders, int64_t epoch)
{
    int64_t last = 0;
    for (const struct znode *n = leaders->root; n; n = znode_next_below(leaders->root, n)) {
        const int64_t zxids[] = { n->stat.czxid, n->stat.mzxid, n->stat.pzxid };
        for (size_t i = 0; i < sizeof(zxids) / sizeof(zxids[0]) && !n->undigested; i++) {
            if (zxids[i] > last && zxid_epoch(zxids[i]) <= epoch) {
                last = zxids[i];
            }
        }
    }
    return last;
}

static bool is_write(const struct txnlog_entry *entry)
{
    struct wire w;
    struct txn_header hdr;
    wire_init(&w, entry->data, entry->len);
    return txn_header_decode(&w, &hdr) && hdr.type != OP_CREATE_SESSION &&
           hdr.type != OP_CLOSE_SESSION && hdr.type != OP_ERROR;
}

/* Counts the txns after *zxid up to the end of the log, a gap or damage. Returns true if a later
 * file remains to be read, and sets *zxid to the txn before that file. */
static bool count_run(struct txnlog_reader *reader, int64_t *zxid, struct given_up *lost)
{
    struct txnlog_entry entry;
    int rc;
    while ((rc = txnlog_reader_next(reader, &entry)) == 1) {
        lost->txns++;
        lost->writes += is_write(&entry);
        *zxid = entry.zxid;
    }
    lost->is_partial |= rc != 0;
    const struct version_list *logs = txnlog_reader_files(reader);
    for (size_t i = 0; rc != 0 && i < logs->count; i++) {
        if (logs->files[i].zxid - 1 > *zxid) {
            *zxid = logs->files[i].zxid - 1;
            return true;
        }
    }
    return false;
}

struct given_up given_up_count(const struct fsops *fs, const char *log_dir, int64_t zxid,
                               size_t entry_bytes_max)
{
    struct given_up lost = { .wall_ms = clock_wall_ms() };
    for (bool has_more = true; has_more;) {
        struct txnlog_reader *reader;
        if (txnlog_reader_resume(fs, log_dir, zxid, entry_bytes_max, &reader) != 0) {
            lost.is_partial = true;
            break;
        }
        has_more = count_run(reader, &zxid, &lost);
        txnlog_reader_close(reader);
    }
    return lost;
}

void given_up_report(const struct fsops *fs, const char *snapshot_dir, struct given_up lost)
{
    if (lost.txns == 0 && !lost.is_partial) {
        return;
    }
    char *dir = replaced_find_since(fs, snapshot_dir, lost.wall_ms);
    char *place = dir ? xasprintf("They are kept for a week in %s; see \"Writes that were set "
                                  "aside\" in the manual",
                                  dir)
                      : xstrdup("No copy was kept");
    const char *bound = lost.is_estimate ? "about " : lost.is_partial ? "at least " : "";
    advice_log(lost.writes > 0 || lost.is_partial ? LOG_WARN : LOG_INFO, "store",
               "giving up %s%" PRId64 " txns that the leader lacks, including %s%" PRId64
               " writes that may have been acknowledged. %s",
               bound, lost.txns, bound, lost.writes, place);
    free(place);
    free(dir);
}
