/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/takeover_state.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/clock.h"
#include "fusefs/core/takeover/format.h"
#include "fusefs/core/takeover/load.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/runtime/runtime.h"
#include "tests/simfs/timeline.h"

/* A description is an object's fields, with the contents of a value or a listing in place of its serial number. */
struct description {
    const struct saved_state *state;
    const struct saved_state *whole;
    bool is_readable; /* otherwise the bytes are copied, which is much faster */
    struct buf text;
};

static void put_bytes(struct description *d, const char *name, const uint8_t *bytes, size_t len)
{
    if (!d->is_readable) {
        buf_append(&d->text, &len, sizeof(len));
        buf_append(&d->text, bytes, len);
        return;
    }
    buf_printf(&d->text, " %s=", name);
    for (size_t i = 0; i < len; i++) {
        buf_printf(&d->text, "%02x", bytes[i]);
    }
}

static void put_text(struct description *d, const char *label, const char *text)
{
    buf_append_str(&d->text, label);
    buf_append_str(&d->text, text);
}

/* Numbered as in format.c, from 0. A text counts as its length and one number for each character. */
static void put_fields(struct description *d, const char *name, struct record r)
{
    if (!d->is_readable) {
        put_bytes(d, name, r.at, (size_t)(r.end - r.at));
        return;
    }
    for (int i = 0; r.at < r.end; i++) {
        buf_printf(&d->text, " %s[%d]=%" PRId64, name, i, record_number(&r, 0));
    }
}

/* Clears *id, and adds the record that it names. */
static void put_shared(struct description *d, const char *name, enum record_type type, uint64_t *id)
{
    const struct saved_object *o = *id ? saved_state_find(d->state, type, *id) : NULL;
    if (*id && !o) {
        timeline_fail("the saved state lacks the %s %" PRIu64, name, *id);
    }
    if (o) {
        put_bytes(d, name, o->record.at, (size_t)(o->record.end - o->record.at));
    }
    *id = 0;
}

/* The log keeps the bytes behind the end of a buffer that has shrunk. Its length is among the fields. */
static size_t buffer_len(const struct description *d, const struct saved_object *o)
{
    const struct saved_object *whole = saved_state_find(d->whole, o->record.type, o->record.id);
    size_t len = whole ? whole->bytes.len : 0;
    return len < o->bytes.len ? len : o->bytes.len;
}

static bool cannot_grow(struct record_log *log, size_t cap)
{
    (void)log;
    timeline_fail("the head of a record has %zu bytes", cap);
}

static void describe(struct description *d, const struct saved_object *o)
{
    uint8_t bytes[4096];
    struct record_log log = { .bytes = bytes, .cap = sizeof(bytes), .grow = cannot_grow };
    struct record out = { .log = &log };
    struct record in = o->record;
    if (in.type == RECORD_NODE) {
        struct node_head head = { 0 };
        format_node_head(&in, &head);
        put_text(d, " name=", head.name ? head.name : "");
        put_shared(d, "value", RECORD_VALUE, &head.value);
        head.name = NULL;
        head.is_listed = false; /* it only updates the names of the parent, which are compared */
        format_node_head(&out, &head);
    } else if (in.type == RECORD_FILE) {
        struct file_head head = { 0 };
        format_file_head(&in, &head);
        put_shared(d, "value", RECORD_VALUE, &head.value);
        put_shared(d, "sent", RECORD_VALUE, &head.sent_value);
        put_shared(d, "service", RECORD_VALUE, &head.service_value);
        format_file_head(&out, &head);
    } else if (in.type == RECORD_DIR) {
        struct dir_head head = { 0 };
        format_dir_head(&in, &head);
        put_shared(d, "listing", RECORD_LISTING, &head.listing);
        format_dir_head(&out, &head);
    }
    put_fields(d, "head", (struct record){ .at = bytes, .end = bytes + log.len });
    put_fields(d, "field", in);
    put_bytes(d, "buffer", o->bytes.data, buffer_len(d, o));
    for (size_t i = 0; o->names && i < o->names->count; i++) {
        put_text(d, " /", o->names->names[i]);
    }
}

static struct buf describe_in(const struct saved_state *state, const struct saved_state *whole,
                              const struct record *key, bool is_readable)
{
    struct description d = { state, whole, is_readable, BUF_EMPTY };
    const struct saved_object *o = saved_state_find(state, key->type, key->id);
    if (o) {
        describe(&d, o);
    } else {
        buf_append_str(&d.text, " nothing");
    }
    return d.text;
}

_Noreturn static void report(const struct saved_state *steps, const struct saved_state *whole,
                             const struct record *key)
{
    struct buf texts[] = { describe_in(steps, whole, key, true),
                           describe_in(whole, whole, key, true) };
    const char *saved = buf_take_str(&texts[0]);
    const char *expected = buf_take_str(&texts[1]);
    size_t word = 0;
    for (size_t i = 0; saved[i] && saved[i] == expected[i]; i++) {
        if (saved[i] == ' ') {
            word = i;
        }
    }
    timeline_fail("the steps have saved%.40s, a whole save has%.40s: record type %d, id %" PRIu64
                  ",%.30s",
                  saved + word, expected + word, key->type, key->id, expected);
}

static void compare(const struct saved_state *steps, const struct saved_state *whole,
                    const struct record *key)
{
    struct buf saved = describe_in(steps, whole, key, false);
    struct buf expected = describe_in(whole, whole, key, false);
    if (saved.len != expected.len || memcmp(saved.data, expected.data, saved.len) != 0) {
        report(steps, whole, key);
    }
    buf_fini(&saved);
    buf_fini(&expected);
}

static bool is_shared(const struct record *r)
{
    return r->type == RECORD_VALUE || r->type == RECORD_LISTING;
}

void takeover_state_check(struct fusefs *fs)
{
    struct journal *j = &fs->takeover.journal;
    size_t end = j->log.len;
    mount_save(fs->core, &j->log, true);
    journal_commit(j, false, clock_now_ms());

    struct saved_state steps;
    struct saved_state whole;
    bool is_intact = saved_state_load(&steps, j->log.bytes + j->start, end - j->start);
    if (!saved_state_load(&whole, j->log.bytes + end, j->log.len - end) || !is_intact) {
        timeline_fail("the takeover state is damaged");
    }
    for (size_t i = 0; i < whole.count; i++) {
        if (!is_shared(&whole.objects[i]->record)) {
            compare(&steps, &whole, &whole.objects[i]->record);
        }
    }
    for (size_t i = 0; i < steps.count; i++) {
        const struct record *r = &steps.objects[i]->record;
        if (!is_shared(r) && !saved_state_find(&whole, r->type, r->id)) {
            compare(&steps, &whole, r);
        }
    }
    saved_state_fini(&steps);
    saved_state_fini(&whole);
}
