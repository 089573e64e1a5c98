/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_RECORD_H
#define FUSEFS_CORE_BASE_RECORD_H

/*
 * The encoding of the takeover state: a log of records, each with a length, a type, an id and fields
 * (docs/dev/takeover.md). The same calls write and read a field, so one function describes a record in both directions.
 * A field that is missing at the end reads as zero, and a reader ignores fields that it does not know.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Changes whenever a daemon of the previous version would misread the state. */
enum { RECORD_VERSION = 1 };

enum record_type {
    RECORD_MOUNT = 1,
    RECORD_VALUE = 2,
    RECORD_LISTING = 3,
    RECORD_NODE = 4,
    RECORD_FILE = 5,
    RECORD_DIR = 6,
    RECORD_LOCK = 7,
    RECORD_GONE = 8,
    RECORD_NODE_BYTES = 9,
    RECORD_FILE_BYTES = 10,
    RECORD_NAMES = 11,
    RECORD_NAME = 12,
    RECORD_FORMER_ACL = 13,
    RECORD_LOCKER = 14,
    /* Those of the I/O layer. */
    RECORD_SESSION = 32,
    RECORD_REQUEST = 33,
    RECORD_BEGUN = 34,
    RECORD_REPLY = 35,
    RECORD_SETTINGS = 36,
    RECORD_ENTRIES = 37,
};

/* The memory that records are appended to. */
struct record_log {
    uint8_t *bytes;
    size_t len;
    size_t cap;
    bool has_failed; /* something did not fit */
    /* Raises cap to at least that, and may move bytes. False if it cannot. */
    bool (*grow)(struct record_log *log, size_t cap);
};

/* One record that is being written or read. */
struct record {
    enum record_type type;
    uint64_t id;
    struct record_log *log; /* NULL: it is read */
    size_t start;           /* in log */
    const uint8_t *at;      /* what is left to be read */
    const uint8_t *end;
    bool is_damaged;
};

struct record record_begin(struct record_log *log, enum record_type type, uint64_t id);
void record_end(struct record *r);

/* Reads the next record of the bytes from *at to end. False at the end, and if out->is_damaged. */
bool record_next(const uint8_t **at, const uint8_t *end, struct record *out);

/* The general case of record_number. */
int64_t record_any_number(struct record *r, int64_t number);

/* These write their argument and return it, or return what they have read, which points into the log. */
static inline int64_t record_number(struct record *r, int64_t number)
{
    enum { ONE_BYTE_MAX = 63 };
    struct record_log *log = r->log;
    /* Most fields are flags. What is added to a failed log is dropped with it. */
    if (log && (uint64_t)number <= ONE_BYTE_MAX && log->len < log->cap) {
        log->bytes[log->len++] = (uint8_t)(number << 1);
        return number;
    }
    return record_any_number(r, number);
}
const void *record_bytes(struct record *r, const void *bytes, size_t *len);
/* text may be NULL. */
const char *record_text(struct record *r, const char *text);

/* Writes or reads a variable of any integer type. */
#define RECORD_FIELD(r, field) ((field) = (__typeof__(field))record_number(r, (int64_t)(field)))

#endif
