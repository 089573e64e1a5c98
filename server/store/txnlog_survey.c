/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/txnlog_survey.h"

#include <libdeflate.h>

#include "common/proto/txn.h"
#include "server/store/txnlog.h"

/* How far beyond the next valid record the end of a damaged one is sought, in case that record is
 * inside its value. Without a limit, each damaged place would cost a reading of the whole file. */
enum { OVERLAP_BYTES_MAX = 4 << 20 };
/* Searches stay near the damage once futile ones have read this much more than the file's size. */
enum { OVERLAP_SPARE_BYTES = 4 * OVERLAP_BYTES_MAX, OVERLAP_BYTES_MIN = 16 << 10 };

/* Returns the offset up to which the end of the damaged record before `next` is sought. */
static int64_t find_search_limit(const struct txnlog_file *f, struct txnlog_next next)
{
    bool may_go_far = f->overlap_bytes < f->size + OVERLAP_SPARE_BYTES;
    int64_t limit = next.offset + (may_go_far ? OVERLAP_BYTES_MAX : OVERLAP_BYTES_MIN);
    return next.offset > 0 && limit < f->size ? limit : f->size;
}

/* Reads the bytes from offset to end as a record, whatever its head and end mark say. Returns false
 * unless they contain a txn. */
static bool read_as_record(struct txnlog_file *f, int64_t offset, int64_t end,
                           struct txnlog_record *record)
{
    const uint8_t *p;
    struct txn txn;
    int64_t len = end - offset - TXNLOG_RECORD_EXTRA_BYTES;
    if (len < TXN_HEADER_BYTES || (size_t)len > f->entry_bytes_max || end > f->size ||
        txnlog_file_peek(f, offset, (size_t)(end - offset), &p) < end - offset ||
        !txn_decode(p + TXNLOG_RECORD_HEAD_BYTES, (size_t)len, &txn)) {
        return false;
    }
    struct wire w;
    wire_init(&w, p, TXNLOG_RECORD_HEAD_BYTES);
    *record = (struct txnlog_record){
        .zxid = txn.hdr.zxid,
        .checksum = wire_long(&w),
        .data = p + TXNLOG_RECORD_HEAD_BYTES,
        .len = (size_t)len,
        .end = end,
    };
    bool is_intact = record->checksum == libdeflate_adler32(1, record->data, record->len);
    record->state = is_intact ? RECORD_OK : RECORD_BAD;
    record->reason = is_intact ? NULL : "bad checksum";
    return true;
}

struct txnlog_misframed txnlog_survey_frame(struct txnlog_file *f, int64_t offset,
                                            struct txnlog_next next)
{
    const struct txnlog_misframed none = { .part = MISFRAMED_NONE };
    struct txnlog_record record;
    const uint8_t *p;
    if (txnlog_file_peek(f, offset, TXNLOG_RECORD_HEAD_BYTES, &p) < TXNLOG_RECORD_HEAD_BYTES) {
        return none;
    }
    struct wire w;
    wire_init(&w, p, TXNLOG_RECORD_HEAD_BYTES);
    int64_t checksum = wire_long(&w);
    int64_t end = offset + TXNLOG_RECORD_EXTRA_BYTES + wire_int(&w);
    if (checksum <= 0 || checksum > UINT32_MAX) {
        return none;
    }
    /* The search comes first, because it stops at the true end, whatever the length claims. */
    int64_t limit = find_search_limit(f, next);
    int64_t found = end == next.offset ? 0 : txnlog_file_find_end(f, offset, limit, checksum);
    if (found > 0 && found != end && read_as_record(f, offset, found, &record) &&
        record.state == RECORD_OK) {
        return (struct txnlog_misframed){ MISFRAMED_LENGTH, record };
    }
    f->overlap_bytes += end != next.offset && next.offset > 0 ? limit - next.offset : 0;
    if (end > limit || !read_as_record(f, offset, end, &record) || record.state != RECORD_OK) {
        return none;
    }
    uint8_t mark = record.data[record.len];
    enum misframed_part part = mark == 0 ? MISFRAMED_ZERO_END_MARK : MISFRAMED_END_MARK;
    return mark == TXNLOG_END_MARK ? none : (struct txnlog_misframed){ part, record };
}

bool txnlog_survey_guess(struct txnlog_file *f, int64_t offset, struct txnlog_next next,
                         struct txnlog_record *record)
{
    struct txnlog_record found;
    int64_t end = next.offset;
    if ((end == 0 && txnlog_file_content_end(f, &end) != 0) ||
        !read_as_record(f, offset, end, &found) || found.zxid <= 0 ||
        (next.offset > 0 && !txnlog_is_next_zxid(found.zxid, next.zxid))) {
        return false;
    }
    *record = found;
    return true;
}

/* Returns true if the record at p would end after `len` bytes, or directly precede `next`. */
static bool may_be_last(const uint8_t *p, int64_t len, struct txnlog_next next)
{
    struct wire w;
    wire_init(&w, p, TXNLOG_RECORD_HEAD_BYTES);
    wire_long(&w);
    if (wire_int(&w) == len - TXNLOG_RECORD_EXTRA_BYTES) {
        return true;
    }
    wire_init(&w, p + TXNLOG_RECORD_HEAD_BYTES + TXN_HEADER_ZXID_OFFSET, sizeof(int64_t));
    return next.offset > 0 && wire_long(&w) == next.zxid - 1;
}

int64_t txnlog_survey_find_last(struct txnlog_file *f, int64_t offset, struct txnlog_next next)
{
    enum { START_BYTES = TXNLOG_RECORD_HEAD_BYTES + TXN_HEADER_BYTES };
    const uint8_t *p;
    struct txnlog_record record;
    int64_t end = next.offset;
    if (end == 0 && txnlog_file_content_end(f, &end) != 0) {
        return 0;
    }
    int64_t at = end - offset > OVERLAP_BYTES_MAX ? end - OVERLAP_BYTES_MAX : offset + 1;
    while (at + START_BYTES < end && txnlog_file_peek(f, at, START_BYTES, &p) >= START_BYTES) {
        if (may_be_last(p, end - at, next) && txnlog_survey_guess(f, at, next, &record)) {
            return at;
        }
        at++;
    }
    return 0;
}

static int find_valid(struct txnlog_file *f, int64_t start, int64_t zxid, struct txnlog_next *next)
{
    struct txnlog_record record = { 0 };
    *next = (struct txnlog_next){ 0 };
    int rc = txnlog_file_find_record(f, start, zxid, &next->offset);
    if (rc == 1) {
        rc = txnlog_file_record(f, next->offset, &record);
        next->zxid = record.zxid;
    }
    return rc;
}

/* Returns the end of the damaged record if its checksum or its successor confirms it, or else 0. */
static int64_t find_end(struct txnlog_file *f, int64_t offset, const struct txnlog_record *damaged,
                        struct txnlog_next next)
{
    struct txnlog_record successor;
    if (damaged->data && txnlog_file_record(f, damaged->end, &successor) == 0 &&
        successor.state == RECORD_OK && successor.zxid - 1 == damaged->zxid) {
        return damaged->end;
    }
    return txnlog_survey_frame(f, offset, next).record.end;
}

int txnlog_survey(struct txnlog_file *f, int64_t offset, int64_t zxid, struct txnlog_record *record,
                  struct txnlog_next *next)
{
    struct txnlog_next found;
    *next = (struct txnlog_next){ 0 };
    int rc = txnlog_file_record(f, offset, record);
    if (rc != 0 || record->state == RECORD_OK) {
        return rc;
    }
    bool was_bad = record->state == RECORD_BAD;
    rc = find_valid(f, offset + 1, zxid, &found);
    if (rc == 0 && found.offset > 0) {
        int64_t end = find_end(f, offset, record, found);
        rc = end > found.offset ? find_valid(f, end, zxid, &found) : 0;
    }
    txnlog_file_forget(f);
    rc = rc != 0 ? rc : txnlog_file_record(f, offset, record);
    if (rc != 0 || record->state == RECORD_OK) {
        return rc;
    }
    *next = found;
    if (record->state == RECORD_BAD && !was_bad && found.offset == 0) {
        *record = (struct txnlog_record){ .state = RECORD_TORN, .reason = "still being written" };
    }
    return 0;
}
