/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_RECORD_H
#define FUSEFS_CORE_BASE_RECORD_H

/*
 * Encodes and decodes the state that a daemon saves so that a new daemon can take over the mount.
 * The state is a log of records, each with a length, a type, an id and fields
 * (docs/dev/takeover.md).
 *
 * The same calls write and read a field, so a single function can both save and restore a record. A
 * field that is missing at the end of a record reads as zero, and a reader ignores additional
 * fields that it does not know.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Change this version whenever a daemon of the previous version would misread the saved state. */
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
    /* The following record types belong to the I/O layer (fusefs/runtime). */
    RECORD_SESSION = 32,
    RECORD_REQUEST = 33,
    RECORD_BEGUN = 34,
    RECORD_REPLY = 35,
    RECORD_SETTINGS = 36,
    RECORD_ENTRIES = 37,
};

/* A growable buffer to which records are appended. */
struct record_log {
    uint8_t *bytes;
    size_t len;
    size_t cap;
    bool has_failed; /* an append failed because the buffer could not grow */
    /* Grows the buffer to at least cap bytes, and may move log->bytes. Returns false on failure. */
    bool (*grow)(struct record_log *log, size_t cap);
};

/* One record that is being written or read. */
struct record {
    enum record_type type;
    uint64_t id;
    struct record_log *log; /* the log that is being written, or NULL when reading */
    size_t start;           /* when writing: the record's offset in the log */
    const uint8_t *at;      /* when reading: the next unread byte */
    const uint8_t *end;
    bool is_damaged;
};

struct record record_begin(struct record_log *log, enum record_type type, uint64_t id);
void record_end(struct record *r);

/* Reads the next record from the bytes between *at and end, and advances *at. Returns false if no
 * bytes are left, or if the record is damaged, in which case out->is_damaged is set. */
bool record_next(const uint8_t **at, const uint8_t *end, struct record *out);

/* Writes or reads a number of any size. This is the slow path of record_number. */
int64_t record_any_number(struct record *r, int64_t number);

/* record_number, record_bytes and record_text each write or read one field. When writing, they
 * return their argument. When reading, they return the field's value; a returned pointer points
 * into the log. */
static inline int64_t record_number(struct record *r, int64_t number)
{
    enum { ONE_BYTE_MAX = 63 };
    struct record_log *log = r->log;
    /* This is a fast path for small numbers, since most fields are flags. It need not check
     * has_failed, because a log that has failed is discarded as a whole. */
    if (log && (uint64_t)number <= ONE_BYTE_MAX && log->len < log->cap) {
        log->bytes[log->len++] = (uint8_t)(number << 1);
        return number;
    }
    return record_any_number(r, number);
}
const void *record_bytes(struct record *r, const void *bytes, size_t *len);
/* Writes or reads a string field. The string may be NULL. */
const char *record_text(struct record *r, const char *text);

/* Writes or reads a variable of any integer type. */
#define RECORD_FIELD(r, field) ((field) = (__typeof__(field))record_number(r, (int64_t)(field)))

#endif
