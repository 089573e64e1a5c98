/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/txnlog_covered.h"

#include "common/proto/txn.h"
#include "server/core/zxid.h"
#include "server/store/txnlog.h"
#include "server/store/txnlog_survey.h"

/* Returns 1 if no needed txn can precede the valid record `next`, 0 if one can, or -errno. */
static int follows_covered_txns(struct txnlog_file *f, struct txnlog_next next,
                                int64_t covered_zxid)
{
    if (next.offset == 0 || next.zxid - 1 != covered_zxid) {
        return next.offset > 0 && next.zxid <= covered_zxid;
    }
    struct txnlog_record record;
    int rc = txnlog_file_record(f, next.offset, &record);
    if (rc != 0 || record.state != RECORD_OK) {
        return rc;
    }
    /* Apache's server can log an error under the zxid of the txn before it. */
    struct wire w;
    struct txn_header hdr;
    wire_init(&w, record.data, record.len);
    return txn_header_decode(&w, &hdr) && hdr.type != OP_ERROR;
}

/* Moves *place past one damaged record, if its end is known and its txn is covered. */
static bool skip_record(struct txnlog_file *f, struct txnlog_record record, struct txnlog_next next,
                        int64_t covered_zxid, struct txnlog_place *place)
{
    const struct txnlog_misframed misframed = txnlog_survey_frame(f, place->offset, next);
    if (misframed.part != MISFRAMED_NONE) {
        record = misframed.record;
    }
    /* The log itself may lack covered txns, if the snapshot came from a leader. */
    if (!record.data || zxid_epoch(place->previous_zxid) != zxid_epoch(covered_zxid) ||
        txnlog_is_next_zxid(covered_zxid, record.zxid)) {
        return false;
    }
    *place = (struct txnlog_place){ record.end, place->previous_zxid + 1 };
    return true;
}

int txnlog_skip_covered(struct txnlog_file *f, bool is_last_file, int64_t covered_zxid,
                        struct txnlog_place *place)
{
    if (place->previous_zxid >= covered_zxid) {
        return 0;
    }
    struct txnlog_record record;
    struct txnlog_next next;
    bool is_header = place->offset == 0;
    int64_t offset = is_header ? TXNLOG_HEADER_BYTES : place->offset;
    int rc = txnlog_survey(f, offset, place->previous_zxid, &record, &next);
    if (rc != 0) {
        return rc;
    }
    if (record.state == RECORD_OK) {
        next = (struct txnlog_next){ offset, record.zxid };
    }
    rc = follows_covered_txns(f, next, covered_zxid);
    if (rc == 1) {
        place->offset = next.offset;
    }
    if (rc != 0 || is_header || record.state == RECORD_OK || (is_last_file && next.offset == 0)) {
        return rc;
    }
    return skip_record(f, record, next, covered_zxid, place);
}
