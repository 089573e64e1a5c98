/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/record.h"

#include <string.h>

enum { NUMBER_BYTES_MAX = 10, MORE = 0x80 };

static inline bool has_room(struct record_log *log, size_t len)
{
    if (!log->has_failed && log->cap - log->len < len) {
        log->has_failed = !log->grow(log, log->len + len);
    }
    return !log->has_failed;
}

static void put(struct record_log *log, const void *bytes, size_t len)
{
    if (len > 0 && has_room(log, len)) {
        memcpy(log->bytes + log->len, bytes, len);
        log->len += len;
    }
}

/* Appends a number to the log, in zigzag encoding followed by LEB128. */
static inline void put_number(struct record_log *log, int64_t number)
{
    if (!has_room(log, NUMBER_BYTES_MAX)) {
        return;
    }
    uint64_t rest = (uint64_t)number << 1 ^ (number < 0 ? UINT64_MAX : 0);
    uint8_t *at = log->bytes + log->len;
    for (; rest >= MORE; rest >>= 7) {
        *at++ = (uint8_t)(rest | MORE);
    }
    *at++ = (uint8_t)rest;
    log->len = (size_t)(at - log->bytes);
}

static int64_t take_number(struct record *r)
{
    uint64_t bits = 0;
    bool has_more = r->at < r->end;
    for (unsigned shift = 0; has_more && shift < 64 && r->at < r->end; shift += 7) {
        has_more = *r->at & MORE;
        bits |= (uint64_t)(*r->at++ & ~MORE) << shift;
    }
    r->is_damaged = r->is_damaged || has_more;
    return (int64_t)(bits >> 1 ^ (bits & 1 ? UINT64_MAX : 0));
}

int64_t record_any_number(struct record *r, int64_t number)
{
    if (!r->log) {
        return take_number(r);
    }
    put_number(r->log, number);
    return number;
}

const void *record_bytes(struct record *r, const void *bytes, size_t *len)
{
    RECORD_FIELD(r, *len);
    if (r->log) {
        put(r->log, bytes, *len);
        return bytes;
    }
    if (*len > (size_t)(r->end - r->at)) {
        r->is_damaged = true;
        *len = 0;
    }
    r->at += *len;
    return r->at - *len;
}

const char *record_text(struct record *r, const char *text)
{
    size_t len = r->log && text ? strlen(text) + 1 : 0;
    text = record_bytes(r, text, &len);
    if (len > 0 && text[len - 1] != '\0') {
        r->is_damaged = true;
        len = 0;
    }
    return len > 0 ? text : NULL;
}

struct record record_begin(struct record_log *log, enum record_type type, uint64_t id)
{
    const uint32_t len = 0;
    const struct record r = { .type = type, .id = id, .log = log, .start = log->len };
    put(log, &len, sizeof(len));
    put_number(log, type);
    put_number(log, (int64_t)id);
    return r;
}

void record_end(struct record *r)
{
    if (!r->log->has_failed) {
        uint32_t len = (uint32_t)(r->log->len - r->start - sizeof(len));
        memcpy(r->log->bytes + r->start, &len, sizeof(len));
    }
}

bool record_next(const uint8_t **at, const uint8_t *end, struct record *out)
{
    uint32_t len = 0;
    size_t left = (size_t)(end - *at);
    if (left >= sizeof(len)) {
        memcpy(&len, *at, sizeof(len));
    }
    if (len == 0 || len > left - sizeof(len)) {
        *out = (struct record){ .is_damaged = left > 0 };
        return false;
    }
    *out = (struct record){ .at = *at + sizeof(len), .end = *at + sizeof(len) + len };
    *at = out->end;
    RECORD_FIELD(out, out->type);
    RECORD_FIELD(out, out->id);
    return !out->is_damaged;
}
