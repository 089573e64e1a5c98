/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/ensemble.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "tests/simfs/timeline.h"

struct watch {
    struct list link;
    char path[ENSEMBLE_PATH_BYTES];
    int kinds;
    int withheld; /* the kinds whose change was withheld */
};

static struct {
    struct list entries;
    struct htable by_path;
    struct list watchers;
    int64_t zxid;
    struct list before; /* while steps are tried: copies of the entries that they touch, as they were */
    int64_t zxid_before;
    bool is_trying;
    bool is_discreet;
    bool keeps_watches; /* of withheld changes, as zkserver does */
    bool refuses_add_watch;
    void (*observer)(const struct entry *e);
} tree;

static const struct metadata no_metadata = { .state = METADATA_NONE };

static const int64_t first_zxid = 0x100000000;

uint64_t ensemble_hash(const void *data, int len)
{
    return hash_bytes(len > 0 ? data : "", len > 0 ? (size_t)len : 0, 0);
}

int64_t ensemble_zxid(void)
{
    return tree.zxid;
}

/* ---- entries ----------------------------------------------------------------------------------------------------------- */

static void note_moment(struct entry *e)
{
    if (tree.is_trying) {
        return;
    }
    e->changed_us = timeline_now_us();
    e->moments = xrealloc(e->moments, (e->count + 1) * sizeof(*e->moments));
    int len = e->stat.dataLength;
    e->moments[e->count++] =
        (struct moment){ tree.zxid, e->is_there, ensemble_hash(e->data, len), len };
    if (tree.observer) {
        tree.observer(e);
    }
}

void ensemble_observe(void (*fn)(const struct entry *e))
{
    tree.observer = fn;
}

static struct entry *find_entry(const char *path, uint64_t hash)
{
    for (struct hlink *l = htable_first(&tree.by_path, hash); l; l = hlink_next(l, hash)) {
        struct entry *e = list_entry(l, struct entry, by_path);
        if (strcmp(e->path, path) == 0) {
            return e;
        }
    }
    return NULL;
}

/* Keeps what the entry is now, for the end of the try. */
static void save(struct entry *e)
{
    struct entry *copy = xmemdup(e, sizeof(*e));
    copy->data = e->data ? xmemdup(e->data, (size_t)e->stat.dataLength + 1) : NULL;
    list_push_back(&tree.before, &copy->link);
    e->is_saved = true;
}

struct entry *ensemble_entry(const char *path)
{
    uint64_t hash = hash_bytes(path, strlen(path), 0);
    struct entry *e = find_entry(path, hash);
    if (!e) {
        e = xcalloc(1, sizeof(*e));
        snprintf(e->path, sizeof(e->path), "%s", path);
        e->is_of_try = tree.is_trying;
        list_push_back(&tree.entries, &e->link);
        htable_insert(&tree.by_path, &e->by_path, hash);
        note_moment(e);
    }
    if (tree.is_trying && !e->is_saved) {
        save(e);
    }
    return e;
}

static void free_entry(struct entry *e)
{
    list_remove(&e->link);
    htable_remove(&tree.by_path, &e->by_path);
    free(e->data);
    free(e->moments);
    free(e);
}

/* Locks leave one behind each time. */
static void forget_ephemerals(void)
{
    list_for_each_safe (l, next, &tree.entries) {
        struct entry *e = list_entry(l, struct entry, link);
        if (!e->is_there && e->stat.ephemeralOwner > 0) {
            free_entry(e);
        }
    }
}

static struct entry *parent_of(const char *path)
{
    char parent[ENSEMBLE_PATH_BYTES];
    snprintf(parent, sizeof(parent), "%s", path);
    char *slash = strrchr(parent, '/');
    slash[slash == parent] = '\0';
    return ensemble_entry(parent);
}

void ensemble_each_child(const char *path, void (*fn)(void *arg, const char *name), void *arg)
{
    size_t len = strcmp(path, "/") == 0 ? 0 : strlen(path);
    list_for_each (l, &tree.entries) {
        const struct entry *e = list_entry(l, struct entry, link);
        bool is_below = strncmp(e->path, path, len) == 0 && e->path[len] == '/' && e->path[len + 1];
        if (e->is_there && is_below && !strchr(e->path + len + 1, '/')) {
            fn(arg, e->path + len + 1);
        }
    }
}

void ensemble_begin(void)
{
    list_init(&tree.entries);
    htable_init(&tree.by_path);
    list_init(&tree.watchers);
    list_init(&tree.before);
    tree.zxid = first_zxid;
    tree.is_discreet = chance_one_in(2);
    tree.keeps_watches = tree.is_discreet && chance_one_in(2);
    tree.refuses_add_watch = chance_one_in(8);
    struct entry *root = ensemble_entry("/");
    root->is_there = true;
    root->perms = ZOO_PERM_ALL;
    root->metadata = no_metadata;
    root->count = 0;
    note_moment(root);
}

void ensemble_end(void)
{
    list_for_each_safe (l, next, &tree.entries) {
        free_entry(list_entry(l, struct entry, link));
    }
    htable_fini(&tree.by_path);
}

/* ---- watches ----------------------------------------------------------------------------------------------------------- */

static struct watch *find_watch(const struct watcher *w, const char *path)
{
    list_for_each (l, &w->watches) {
        struct watch *watch = list_entry(l, struct watch, link);
        if (strcmp(watch->path, path) == 0) {
            return watch;
        }
    }
    return NULL;
}

void watcher_begin(struct watcher *w, void (*on_event)(void *owner, int type, const char *path),
                   void *owner)
{
    list_init(&w->watches);
    w->withheld_zxid = INT64_MAX;
    w->on_event = on_event;
    w->owner = owner;
    list_init(&w->link);
    if (on_event) {
        list_push_back(&tree.watchers, &w->link);
    }
}

void watcher_end(struct watcher *w)
{
    for (struct list *l = list_pop_front(&w->watches); l; l = list_pop_front(&w->watches)) {
        free(list_entry(l, struct watch, link));
    }
    list_remove(&w->link);
}

void watcher_add(struct watcher *w, const char *path, int kinds)
{
    struct watch *watch = find_watch(w, path);
    if (!watch) {
        watch = xcalloc(1, sizeof(*watch));
        snprintf(watch->path, sizeof(watch->path), "%s", path);
        list_push_back(&w->watches, &watch->link);
    }
    watch->kinds |= kinds;
    watch->withheld &= ~kinds;
}

bool watcher_has(const struct watcher *w, const char *path, int kinds)
{
    const struct watch *watch = find_watch(w, path);
    return watch && watch->kinds & kinds;
}

int watcher_remove(struct watcher *w, const char *path, int kinds)
{
    struct watch *watch = find_watch(w, path);
    int found = watch ? watch->kinds & kinds : 0;
    if (found) {
        watch->kinds &= ~kinds;
        if (!watch->kinds) {
            list_remove(&watch->link);
            free(watch);
        }
    }
    return found;
}

void watcher_each(struct watcher *w, void (*fn)(void *arg, const char *path, int kinds), void *arg)
{
    list_for_each_safe (l, next, &w->watches) {
        const struct watch *watch = list_entry(l, struct watch, link);
        fn(arg, watch->path, watch->kinds);
    }
}

/* Of the path, or of what it is in. */
static bool has_tree_watch(const struct watcher *w, const char *path)
{
    char at[ENSEMBLE_PATH_BYTES];
    snprintf(at, sizeof(at), "%s", path);
    for (char *slash = at; slash; *slash = '\0') {
        if (watcher_has(w, at, WATCH_TREE)) {
            return true;
        }
        slash = strrchr(at, '/');
        if (slash == at) {
            break;
        }
    }
    return watcher_has(w, "/", WATCH_TREE);
}

static void fire(const char *path, int kinds, int type)
{
    if (tree.is_trying) {
        return;
    }
    bool is_told = !tree.is_discreet || ensemble_entry(path)->perms & ZOO_PERM_READ;
    list_for_each (l, &tree.watchers) {
        struct watcher *w = list_entry(l, struct watcher, link);
        bool is_seen = type != ZOO_CHILD_EVENT && has_tree_watch(w, path);
        if (!is_told && tree.keeps_watches && type != ZOO_DELETED_EVENT) {
            watcher_withhold(w, path, kinds, tree.zxid);
        } else if ((watcher_remove(w, path, kinds) || is_seen) && is_told) {
            w->on_event(w->owner, type, path);
        }
    }
}

void watcher_withhold(struct watcher *w, const char *path, int kinds, int64_t zxid)
{
    struct watch *watch = find_watch(w, path);
    if (tree.keeps_watches && watch) {
        watch->withheld |= watch->kinds & kinds;
    }
    if (tree.keeps_watches && zxid < w->withheld_zxid) {
        w->withheld_zxid = zxid;
    }
}

static bool take_withheld(struct watcher *w, const char *path, int kind)
{
    const struct watch *watch = find_watch(w, path);
    return watch && watch->withheld & kind && watcher_remove(w, path, kind);
}

/* Sends the events that were withheld while the znode was unreadable. */
static void fire_withheld(const struct entry *e)
{
    list_for_each (l, &tree.watchers) {
        struct watcher *w = list_entry(l, struct watcher, link);
        bool is_seen = has_tree_watch(w, e->path) && e->stat.mzxid >= w->withheld_zxid;
        if (take_withheld(w, e->path, WATCH_DATA) || is_seen) {
            w->on_event(w->owner, ZOO_CHANGED_EVENT, e->path);
        }
        if (take_withheld(w, e->path, WATCH_KIDS)) {
            w->on_event(w->owner, ZOO_CHILD_EVENT, e->path);
        }
    }
}

/* ---- changes ----------------------------------------------------------------------------------------------------------- */

static void put_data(struct entry *e, const void *data, int len)
{
    free(e->data);
    e->data = len < 0 ? NULL : xcalloc(1, (size_t)len + 1);
    if (len > 0) {
        memcpy(e->data, data, (size_t)len);
    }
    e->stat.dataLength = len < 0 ? 0 : len;
    e->stat.mzxid = tree.zxid;
    e->stat.mtime = clock_wall_ms();
}

static void change_children(struct entry *parent, int by)
{
    parent->stat.numChildren += by;
    parent->stat.cversion++;
    parent->stat.pzxid = tree.zxid;
}

int ensemble_set_acl(const char *path, int perms, struct metadata metadata, int aversion)
{
    struct entry *e = ensemble_entry(path);
    if (!e->is_there || (aversion != -1 && aversion != e->stat.aversion)) {
        return e->is_there ? ZBADVERSION : ZNONODE;
    }
    bool admits = perms & ~e->perms & ZOO_PERM_READ;
    e->acl_zxid = ++tree.zxid;
    e->perms = perms;
    e->metadata = metadata;
    e->stat.aversion++;
    timeline_note("ensemble  %llx  grants %d at %s, mode %o, uid %u", (unsigned long long)tree.zxid,
                  perms, path, metadata.mode, metadata.uid);
    if (admits && !tree.is_trying) {
        fire_withheld(e);
    }
    if (tree.observer) {
        tree.observer(e);
    }
    return ZOK;
}

void ensemble_set_perms(const char *path, int perms)
{
    ensemble_set_acl(path, perms, ensemble_entry(path)->metadata, -1);
}

bool ensemble_is_discreet(void)
{
    return tree.is_discreet;
}

bool ensemble_refuses_add_watch(void)
{
    return tree.refuses_add_watch;
}

int ensemble_may(const char *path, int perm)
{
    const struct entry *e = ensemble_entry(path);
    return !e->is_there || e->perms & perm ? ZOK : ZNOAUTH;
}

static int create(const char *path, const void *data, int len, int64_t owner, int perms,
                  struct metadata metadata)
{
    struct entry *e = ensemble_entry(path);
    struct entry *parent = parent_of(path);
    if (!parent->is_there || e->is_there) {
        return e->is_there ? ZNODEEXISTS : ZNONODE;
    }
    if (parent->stat.ephemeralOwner > 0) {
        return ZNOCHILDRENFOREPHEMERALS;
    }
    tree.zxid++;
    e->is_there = true;
    e->perms = perms;
    e->metadata = metadata;
    e->stat = (struct Stat){ .czxid = tree.zxid, .pzxid = tree.zxid, .ephemeralOwner = owner };
    put_data(e, data, len);
    e->stat.ctime = e->stat.mtime;
    change_children(parent, 1);
    note_moment(e);
    timeline_note("ensemble  %llx  created %s, %d bytes, mode %o", (unsigned long long)tree.zxid,
                  path, len, metadata.mode);
    fire(path, WATCH_DATA, ZOO_CREATED_EVENT);
    fire(parent->path, WATCH_KIDS, ZOO_CHILD_EVENT);
    return ZOK;
}

int ensemble_create(const char *path, const void *data, int len, int64_t owner)
{
    return create(path, data, len, owner, ZOO_PERM_ALL, no_metadata);
}

int ensemble_create_with(const char *path, const void *data, int len, int64_t owner,
                         struct metadata metadata)
{
    return create(path, data, len, owner, ZOO_PERM_ALL, metadata);
}

int ensemble_create_unreadable(const char *path)
{
    return create(path, "x", 1, 0, ZOO_PERM_ALL & ~ZOO_PERM_READ, no_metadata);
}

int ensemble_number(const char *path)
{
    return parent_of(path)->stat.cversion;
}

int ensemble_check(const char *path, int version)
{
    const struct entry *e = ensemble_entry(path);
    bool is_right = version == -1 || version == e->stat.version;
    return !e->is_there ? ZNONODE : is_right ? ZOK : ZBADVERSION;
}

int ensemble_set(const char *path, const void *data, int len, int version)
{
    int rc = ensemble_check(path, version);
    if (rc == ZOK) {
        struct entry *e = ensemble_entry(path);
        tree.zxid++;
        put_data(e, data, len);
        e->stat.version++;
        note_moment(e);
        timeline_note("ensemble  %llx  set %s, %d bytes", (unsigned long long)tree.zxid, path, len);
        fire(path, WATCH_DATA, ZOO_CHANGED_EVENT);
    }
    return rc;
}

void ensemble_set_again(const char *path)
{
    ensemble_entry(path)->stat.version++;
    fire(path, WATCH_DATA, ZOO_CHANGED_EVENT);
}

int ensemble_delete(const char *path, int version)
{
    int rc = ensemble_check(path, version);
    struct entry *e = ensemble_entry(path);
    if (rc == ZOK && e->stat.numChildren > 0) {
        rc = ZNOTEMPTY;
    }
    if (rc == ZOK) {
        struct entry *parent = parent_of(path);
        tree.zxid++;
        put_data(e, NULL, -1);
        e->is_there = false;
        change_children(parent, -1);
        note_moment(e);
        timeline_note("ensemble  %llx  deleted %s", (unsigned long long)tree.zxid, path);
        fire(path, WATCH_DATA | WATCH_KIDS, ZOO_DELETED_EVENT);
        fire(parent->path, WATCH_KIDS, ZOO_CHILD_EVENT);
    }
    return rc;
}

void ensemble_end_session(int64_t owner)
{
    list_for_each (l, &tree.entries) {
        struct entry *e = list_entry(l, struct entry, link);
        if (e->is_there && e->stat.ephemeralOwner == owner) {
            ensemble_delete(e->path, -1);
        }
    }
}

void ensemble_delete_containers(void)
{
    list_for_each (l, &tree.entries) {
        const struct entry *e = list_entry(l, struct entry, link);
        bool is_empty = e->stat.numChildren == 0 && e->stat.cversion > 0;
        if (e->is_there && e->stat.ephemeralOwner == OWNER_CONTAINER && is_empty) {
            ensemble_delete(e->path, -1);
        }
    }
}

/* ---- all or none --------------------------------------------------------------------------------------------------------- */

void ensemble_try_begin(void)
{
    forget_ephemerals();
    tree.zxid_before = tree.zxid;
    tree.is_trying = true;
}

void ensemble_try_end(void)
{
    for (struct list *l = list_pop_front(&tree.before); l; l = list_pop_front(&tree.before)) {
        struct entry *copy = list_entry(l, struct entry, link);
        struct entry *e = find_entry(copy->path, copy->by_path.hash);
        free(e->data);
        e->data = copy->data;
        e->is_there = copy->is_there;
        e->stat = copy->stat;
        e->perms = copy->perms;
        e->metadata = copy->metadata;
        e->is_saved = false;
        free(copy);
        if (e->is_of_try) {
            free_entry(e);
        }
    }
    tree.zxid = tree.zxid_before;
    tree.is_trying = false;
}
