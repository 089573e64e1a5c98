/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/takeover/load.h"

#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "common/xalloc.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/takeover/format.h"
#include "fusefs/core/tree/listing.h"

struct saved_object *saved_state_find(const struct saved_state *s, enum record_type type,
                                      uint64_t id)
{
    uint64_t hash = hash_u64(id, type);
    for (struct hlink *l = htable_first(&s->by_id, hash); l; l = hlink_next(l, hash)) {
        struct saved_object *o = list_entry(l, struct saved_object, link);
        if (o->record.type == type && o->record.id == id) {
            return o;
        }
    }
    return NULL;
}

static struct saved_object *get(struct saved_state *s, enum record_type type, uint64_t id)
{
    struct saved_object *o = saved_state_find(s, type, id);
    if (!o) {
        o = xcalloc(1, sizeof(*o));
        o->record = (struct record){ .type = type, .id = id };
        buf_init(&o->bytes);
        htable_insert(&s->by_id, &o->link, hash_u64(id, type));
    }
    return o;
}

static void object_free(struct hlink *link, void *arg)
{
    struct saved_object *o = list_entry(link, struct saved_object, link);
    (void)arg;
    buf_fini(&o->bytes);
    listing_unref(o->names);
    value_unref(o->value);
    free(o);
}

/* ---- applying one record --------------------------------------------------------------------- */

struct listing *saved_state_read_names(struct record *r)
{
    size_t count = (size_t)record_number(r, 0);
    r->is_damaged = r->is_damaged || count > (size_t)(r->end - r->at);
    const char **names = xcalloc(r->is_damaged ? 1 : count + 1, sizeof(*names));
    for (size_t i = 0; i < count && !r->is_damaged; i++) {
        names[i] = record_text(r, NULL);
        r->is_damaged = r->is_damaged || !names[i];
    }
    struct listing *listing = listing_new(names, r->is_damaged ? 0 : count);
    xalloc_check(listing != NULL);
    free(names);
    return listing;
}

static void set_names(struct saved_object *o, struct listing *take)
{
    listing_unref(o->names);
    o->names = take;
}

static void set_name(struct saved_state *s, uint64_t dir, const char *name, bool is_listed)
{
    struct saved_object *o = saved_state_find(s, RECORD_NODE, dir);
    if (o && o->names && name) {
        xalloc_check((is_listed ? listing_add : listing_remove)(&o->names, name));
    }
}

static void apply_node(struct saved_state *s, struct record *r)
{
    struct node_head head = { 0 };
    struct saved_object *o = get(s, RECORD_NODE, r->id);
    o->record = *r;
    format_node_head(r, &head);
    set_name(s, head.parent, head.name, head.is_listed);
    if (!head.has_names) {
        set_names(o, NULL);
    }
}

/* Applies a saved range of changed bytes to the object's buffer. Every byte by which a buffer grows
 * is saved as changed, so a range that would leave a gap means that the log is damaged. */
static void apply_bytes(struct saved_object *o, struct record *r)
{
    struct saved_bytes b = { 0 };
    format_bytes(r, &b);
    r->is_damaged = r->is_damaged || b.offset > o->bytes.len || b.len == 0;
    if (r->is_damaged) {
        return;
    }
    if (b.offset + b.len > o->bytes.len) {
        buf_make_room(&o->bytes, b.offset + b.len - o->bytes.len);
        o->bytes.len = b.offset + b.len;
    }
    memcpy(o->bytes.data + b.offset, b.bytes, b.len);
}

static void apply_gone(struct saved_state *s, struct record *r)
{
    struct saved_object *o = saved_state_find(s, (enum record_type)record_number(r, 0), r->id);
    if (o) {
        htable_remove(&s->by_id, &o->link);
        object_free(&o->link, NULL);
    }
}

static void apply_name(struct saved_state *s, struct record *r)
{
    const char *name = record_text(r, NULL);
    set_name(s, r->id, name, record_number(r, 0));
}

static void apply(struct saved_state *s, struct record *r)
{
    switch (r->type) {
    case RECORD_MOUNT:
    case RECORD_VALUE:
    case RECORD_LISTING:
    case RECORD_FILE:
    case RECORD_DIR:
    case RECORD_LOCK:
    case RECORD_FORMER_ACL:
    case RECORD_LOCKER:
        get(s, r->type, r->id)->record = *r;
        break;
    case RECORD_NODE:
        apply_node(s, r);
        break;
    case RECORD_GONE:
        apply_gone(s, r);
        break;
    case RECORD_NODE_BYTES:
        apply_bytes(get(s, RECORD_NODE, r->id), r);
        break;
    case RECORD_FILE_BYTES:
        apply_bytes(get(s, RECORD_FILE, r->id), r);
        break;
    case RECORD_NAMES:
        set_names(get(s, RECORD_NODE, r->id), saved_state_read_names(r));
        break;
    case RECORD_NAME:
        apply_name(s, r);
        break;
    default:
        /* The record belongs to the I/O layer, or is an optional record from a later release. */
        break;
    }
}

/* ---- loading the whole log ------------------------------------------------------------------- */

static void collect(struct hlink *link, void *arg)
{
    struct saved_state *s = arg;
    s->objects[s->count++] = list_entry(link, struct saved_object, link);
}

static int compare_objects(const void *a, const void *b)
{
    const struct record *x = &(*(struct saved_object *const *)a)->record;
    const struct record *y = &(*(struct saved_object *const *)b)->record;
    return x->type != y->type ? (int)x->type - (int)y->type : (x->id > y->id) - (x->id < y->id);
}

bool saved_state_load(struct saved_state *s, const uint8_t *log, size_t len)
{
    struct record r = { .is_damaged = false };
    *s = (struct saved_state){ .count = 0 };
    htable_init(&s->by_id);
    for (const uint8_t *at = log; !r.is_damaged && record_next(&at, log + len, &r);) {
        apply(s, &r);
    }
    struct htable_walk walk;
    s->objects = xcalloc(s->by_id.count + 1, sizeof(struct saved_object *));
    htable_walk_begin(&s->by_id, &walk);
    while (htable_walk_step(&s->by_id, &walk, collect, s)) {
    }
    qsort(s->objects, s->count, sizeof(struct saved_object *), compare_objects);
    return !r.is_damaged;
}

void saved_state_fini(struct saved_state *s)
{
    htable_drain(&s->by_id, object_free, NULL);
    htable_fini(&s->by_id);
    free(s->objects);
}
