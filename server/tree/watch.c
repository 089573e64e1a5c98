/* SPDX-License-Identifier: Apache-2.0 */
#include "server/tree/watch.h"

#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/xalloc.h"
#include "common/proto/path.h"

enum { ONE_SHOT = WATCH_DATA | WATCH_CHILD };

struct watch_path {
    struct hlink by_path;
    struct list watches; /* struct watch.by_path */
    int64_t data_count;  /* of watches, those with a kind of WATCH_ON_DATA */
    int32_t path_len;
    char path[]; /* client form, not terminated */
};

struct watch {
    struct hlink by_key;
    struct list by_path;    /* in watch_path.watches */
    struct list by_watcher; /* in watcher.watches or watcher.orphans */
    struct watch_path *at;
    struct watcher *watcher;
    unsigned kinds;
    unsigned withheld; /* the types of its withheld events, as bit_of gives them */
};

static unsigned bit_of(enum watch_event_type type)
{
    return 1U << type;
}

/* Returns the kinds of watch on a path that an event of this path fires. */
static unsigned kinds_fired_by(enum watch_event_type type)
{
    if (type == EVENT_NODE_DELETED) {
        return WATCH_ANY;
    }
    return type == EVENT_NODE_CHILDREN_CHANGED ? WATCH_ON_CHILDREN : WATCH_ON_DATA;
}

void watch_table_init(struct watch_table *t, uint64_t hash_seed)
{
    memset(t, 0, sizeof(*t));
    htable_init(&t->by_path);
    htable_init(&t->by_key);
    t->hash_seed = hash_seed;
}

void watch_table_fini(struct watch_table *t)
{
    zk_assert(t->by_key.count == 0);
    htable_fini(&t->by_path);
    htable_fini(&t->by_key);
}

void watcher_init(struct watcher *w)
{
    *w = (struct watcher){ .withheld_zxid = INT64_MAX };
    list_init(&w->watches);
    list_init(&w->orphans);
}

static struct watch_path *find_path(const struct watch_table *t, struct slice path)
{
    uint64_t hash = hash_bytes(path.data, slice_size(path), t->hash_seed);
    for (struct hlink *l = htable_first(&t->by_path, hash); l; l = hlink_next(l, hash)) {
        struct watch_path *p = list_entry(l, struct watch_path, by_path);
        if (slice_eq((struct slice){ (uint8_t *)p->path, p->path_len }, path)) {
            return p;
        }
    }
    return NULL;
}

static struct watch_path *find_or_add_path(struct watch_table *t, struct slice path)
{
    struct watch_path *p = find_path(t, path);
    if (!p) {
        p = xmalloc(sizeof(*p) + slice_size(path));
        p->path_len = path.len;
        memcpy(p->path, path.data, slice_size(path));
        p->data_count = 0;
        list_init(&p->watches);
        htable_insert(&t->by_path, &p->by_path,
                      hash_bytes(path.data, slice_size(path), t->hash_seed));
    }
    return p;
}

static uint64_t key_hash(const struct watch_table *t, const struct watcher *w,
                         const struct watch_path *p)
{
    return hash_u64((uint64_t)(uintptr_t)p, hash_u64((uint64_t)(uintptr_t)w, t->hash_seed));
}

static struct watch *find_watch(const struct watch_table *t, const struct watcher *w,
                                const struct watch_path *p)
{
    uint64_t hash = key_hash(t, w, p);
    for (struct hlink *l = htable_first(&t->by_key, hash); l; l = hlink_next(l, hash)) {
        struct watch *watch = list_entry(l, struct watch, by_key);
        if (watch->watcher == w && watch->at == p) {
            return watch;
        }
    }
    return NULL;
}

static int has(unsigned kinds, unsigned some)
{
    return (kinds & some) != 0;
}

/* All counts follow. */
static void set_kinds(struct watch_table *t, struct watch *watch, unsigned kinds)
{
    int data = has(kinds, WATCH_ON_DATA) - has(watch->kinds, WATCH_ON_DATA);
    t->recursive_count += has(kinds, WATCH_RECURSIVE) - has(watch->kinds, WATCH_RECURSIVE);
    t->child_count += has(kinds, WATCH_ON_CHILDREN) - has(watch->kinds, WATCH_ON_CHILDREN);
    t->data_count += data;
    watch->kinds = kinds;
    if (data != 0) {
        bool was_path = watch->at->data_count > 0;
        bool was_watcher = watch->watcher->data_count > 0;
        watch->at->data_count += data;
        watch->watcher->data_count += data;
        t->data_paths += (watch->at->data_count > 0) - was_path;
        t->data_watchers += (watch->watcher->data_count > 0) - was_watcher;
    }
}

static bool is_orphan(const struct watch *watch)
{
    return has(watch->withheld, bit_of(EVENT_NODE_DELETED)) && has(watch->kinds, ONE_SHOT);
}

/* Sets both fields, and keeps the watch in the right list of its watcher. */
static void set_state(struct watch_table *t, struct watch *watch, unsigned kinds, unsigned withheld)
{
    struct watcher *w = watch->watcher;
    bool was_orphan = is_orphan(watch);
    set_kinds(t, watch, kinds);
    watch->withheld = withheld;
    if (is_orphan(watch) != was_orphan) {
        w->orphan_count += was_orphan ? -1 : 1;
        list_remove(&watch->by_watcher);
        list_push_back(was_orphan ? &w->watches : &w->orphans, &watch->by_watcher);
    }
}

void watch_add(struct watch_table *t, struct watcher *w, enum watch_kind kind, struct slice path)
{
    struct watch_path *p = find_or_add_path(t, path_for_client(path));
    struct watch *watch = find_watch(t, w, p);
    if (!watch) {
        watch = xmalloc(sizeof(*watch));
        *watch = (struct watch){ .at = p, .watcher = w };
        list_push_back(&p->watches, &watch->by_path);
        list_push_back(&w->watches, &watch->by_watcher);
        w->count++;
        htable_insert(&t->by_key, &watch->by_key, key_hash(t, w, p));
    }
    unsigned kinds = watch->kinds;
    unsigned withheld = watch->withheld;
    if (has(kind, ONE_SHOT) && is_orphan(watch)) {
        kinds &= ~(unsigned)ONE_SHOT; /* those were set on the deleted znode */
        withheld = 0;
    } else if (kind == WATCH_DATA) {
        withheld &= bit_of(EVENT_NODE_CHILDREN_CHANGED);
    } else if (kind == WATCH_CHILD) {
        withheld &= bit_of(EVENT_NODE_CREATED) | bit_of(EVENT_NODE_DATA_CHANGED);
    }
    set_state(t, watch, kinds | kind, withheld);
}

/* Leaves the path in place even if this was its last watch. */
static void take_kinds(struct watch_table *t, struct watch *watch, unsigned kinds)
{
    set_state(t, watch, watch->kinds & ~kinds, watch->withheld);
    if (watch->kinds == 0) {
        list_remove(&watch->by_path);
        list_remove(&watch->by_watcher);
        watch->watcher->count--;
        htable_remove(&t->by_key, &watch->by_key);
        free(watch);
    }
}

static void drop_path_if_unused(struct watch_table *t, struct watch_path *p)
{
    if (list_is_empty(&p->watches)) {
        htable_remove(&t->by_path, &p->by_path);
        free(p);
    }
}

static struct watch *find(const struct watch_table *t, const struct watcher *w, struct slice path)
{
    const struct watch_path *p = find_path(t, path_for_client(path));
    return p ? find_watch(t, w, p) : NULL;
}

unsigned watch_find(const struct watch_table *t, const struct watcher *w, struct slice path)
{
    const struct watch *watch = find(t, w, path);
    return watch ? watch->kinds : 0;
}

bool watch_remove(struct watch_table *t, struct watcher *w, unsigned kinds, struct slice path)
{
    struct watch *watch = find(t, w, path);
    if (!watch || (watch->kinds & kinds) == 0) {
        return false;
    }
    struct watch_path *p = watch->at;
    take_kinds(t, watch, kinds);
    drop_path_if_unused(t, p);
    return true;
}

static void take_kinds_of_first(struct watch_table *t, struct list *watches, unsigned kinds)
{
    struct watch *watch = list_entry(watches->next, struct watch, by_watcher);
    struct watch_path *p = watch->at;
    take_kinds(t, watch, kinds);
    drop_path_if_unused(t, p);
}

void watcher_fini(struct watch_table *t, struct watcher *w)
{
    while (!list_is_empty(&w->orphans)) {
        take_kinds_of_first(t, &w->orphans, WATCH_ANY);
    }
    while (!list_is_empty(&w->watches)) {
        take_kinds_of_first(t, &w->watches, WATCH_ANY);
    }
}

static void note_withheld_zxid(struct watcher *w, int64_t zxid)
{
    w->withheld_zxid = zxid < w->withheld_zxid ? zxid : w->withheld_zxid;
}

/* Records an event of the watch's own path. It may free a watch on another path. */
static void withhold(struct watch_table *t, struct watch *watch, enum watch_event_type type)
{
    unsigned withheld = watch->withheld | bit_of(type);
    if (type == EVENT_NODE_DELETED) {
        /* A znode whose creation was withheld too leaves no trace. */
        bool was_unseen = has(watch->withheld, bit_of(EVENT_NODE_CREATED));
        withheld = (was_unseen ? watch->withheld : withheld) & bit_of(EVENT_NODE_DELETED);
    }
    set_state(t, watch, watch->kinds, withheld);
    if (watch->watcher->orphan_count > WATCH_ORPHANS_MAX) {
        take_kinds_of_first(t, &watch->watcher->orphans, ONE_SHOT);
    }
}

void watch_withhold(struct watch_table *t, struct watcher *w, enum watch_event_type type,
                    struct slice path, int64_t zxid)
{
    struct watch *watch = find(t, w, path);
    zk_assert(watch && has(watch->kinds, kinds_fired_by(type)));
    note_withheld_zxid(w, zxid);
    withhold(t, watch, type);
}

/* One event on its way to whoever waits for it. */
struct firing {
    enum watch_event_type type;
    struct slice path;
    int64_t zxid;
    bool is_late; /* the event is only for the watchers from which it was withheld */
    watch_deliver_fn *deliver;
    void *arg;
};

/* Returns true if the watcher has the event now, or had it through another watch. */
static bool notify(struct watch_table *t, struct watcher *w, const struct firing *f)
{
    if (w->last_event == t->event_serial || f->deliver(f->arg, w, f->type, f->path)) {
        w->last_event = t->event_serial;
        return true;
    }
    if (!f->is_late) {
        note_withheld_zxid(w, f->zxid);
    }
    return false;
}

/* Fires the watches on the event's own path. */
static void fire_at(struct watch_table *t, const struct firing *f)
{
    unsigned kinds = kinds_fired_by(f->type);
    struct watch_path *p = find_path(t, f->path);
    if (!p) {
        return;
    }
    list_for_each_safe (it, next, &p->watches) {
        struct watch *watch = list_entry(it, struct watch, by_path);
        if (!has(watch->kinds, kinds) || (f->is_late && !has(watch->withheld, bit_of(f->type)))) {
            continue;
        }
        if (notify(t, watch->watcher, f)) {
            bool is_gone = f->type == EVENT_NODE_DELETED && !f->is_late;
            set_state(t, watch, watch->kinds, is_gone ? 0 : watch->withheld & ~bit_of(f->type));
            take_kinds(t, watch, kinds & ONE_SHOT);
        } else if (!f->is_late) {
            withhold(t, watch, f->type);
        }
    }
    drop_path_if_unused(t, p);
}

/* Fires the recursive watches on the ancestors of the event's path. */
static void fire_above(struct watch_table *t, const struct firing *f)
{
    struct slice parent;
    struct slice name;
    struct slice at = f->path;
    while (t->recursive_count > 0 && path_split(path_normal(at), &parent, &name)) {
        at = parent;
        const struct watch_path *p = find_path(t, path_for_client(at));
        if (!p) {
            continue;
        }
        list_for_each (it, &p->watches) {
            const struct watch *watch = list_entry(it, struct watch, by_path);
            bool is_due = !f->is_late || f->zxid >= watch->watcher->withheld_zxid;
            if (has(watch->kinds, WATCH_RECURSIVE) && is_due) {
                notify(t, watch->watcher, f);
            }
        }
    }
}

static void fire_late(struct watch_table *t, struct firing f, enum watch_event_type type)
{
    f.type = type;
    f.is_late = true;
    t->event_serial++;
    if (type == EVENT_NODE_DATA_CHANGED) {
        fire_above(t, &f);
    }
    fire_at(t, &f);
}

void watch_trigger_path(struct watch_table *t, enum watch_event_type type, struct slice path,
                        int64_t zxid, watch_deliver_fn *deliver, void *arg)
{
    if (t->by_key.count == 0) {
        return;
    }
    struct firing f = { type, path_for_client(path), zxid, false, deliver, arg };
    if (type == EVENT_NODE_CREATED) {
        fire_late(t, f, EVENT_NODE_DELETED);
    }
    t->event_serial++;
    fire_above(t, &f); /* first: who watches a tree keeps a copy of it, which others read */
    fire_at(t, &f);
    struct slice parent;
    struct slice name;
    if (type != EVENT_NODE_DATA_CHANGED && path_split(f.path, &parent, &name)) {
        f.type = EVENT_NODE_CHILDREN_CHANGED;
        f.path = path_for_client(parent);
        t->event_serial++;
        fire_at(t, &f);
    }
}

void watch_trigger_withheld(struct watch_table *t, struct slice path, int64_t mzxid,
                            watch_deliver_fn *deliver, void *arg)
{
    const struct firing f = {
        .path = path_for_client(path), .zxid = mzxid, .deliver = deliver, .arg = arg
    };
    fire_late(t, f, EVENT_NODE_DELETED);
    fire_late(t, f, EVENT_NODE_CREATED);
    fire_late(t, f, EVENT_NODE_DATA_CHANGED);
    fire_late(t, f, EVENT_NODE_CHILDREN_CHANGED);
}

struct visit {
    watch_visit_fn *fn;
    void *arg;
};

static void visit_watch(struct hlink *link, void *arg)
{
    const struct visit *v = arg;
    const struct watch *watch = list_entry(link, struct watch, by_key);
    v->fn(v->arg, watch->watcher, watch->kinds,
          (struct slice){ (const uint8_t *)watch->at->path, watch->at->path_len });
}

bool watch_table_walk(const struct watch_table *t, struct htable_walk *walk, watch_visit_fn *visit,
                      void *arg)
{
    if (walk->used == 0) {
        htable_walk_begin(&t->by_key, walk);
    }
    struct visit v = { visit, arg };
    return htable_walk_step(&t->by_key, walk, visit_watch, &v);
}
