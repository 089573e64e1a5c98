/* SPDX-License-Identifier: Apache-2.0 */
/* The mirror against a model of a server, whose tree changes between any two replies. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "common/prng.h"
#include "client/base/acl_text.h"
#include "client/base/errno_map.h"
#include "fusefs/cache/mirror.h"
#include "fusefs/cache/record.h"
#include "fusefs/cache/scope.h"
#include "fusefs/core/base/name.h"

static const struct {
    const char *path;
    int parent;
} places[] = { { "/", -1 },   { "/a", 0 },     { "/a/x", 1 },  { "/a/x/1", 2 }, { "/a/x/2", 2 },
               { "/a/y", 1 }, { "/a/y/1", 5 }, { "/a/xx", 1 }, { "/b", 0 },     { "/b/z", 8 } };

enum { PLACES = sizeof(places) / sizeof(places[0]), READS_MAX = 64, LARGE = 2 };

struct znode {
    bool exists, is_refused, has_data_watch, has_child_watch, has_recursive_watch;
    struct Stat stat;
    int32_t secret; /* its data, and the permissions in its ACL: both change at once */
    struct buf stored;
};

struct world {
    struct mirror *mirror;
    const char *paths;
    struct znode znodes[PLACES];
    struct mirror_read *reads[READS_MAX];
    int read_count;
    int32_t zxid;
    int writes, listings;
    bool loses_events;
    struct prng prng;
};

static int place_of(const char *path)
{
    int i = 0;
    while (i < PLACES - 1 && strcmp(places[i].path, path) != 0) {
        i++;
    }
    assert_string_equal(places[i].path, path);
    return i;
}

static int below(struct world *w, int limit)
{
    return (int)prng_below(&w->prng, (uint64_t)limit);
}

static void fire(struct world *w, int i, bool *watch)
{
    if (*watch) {
        *watch = false;
        mirror_invalidate(w->mirror, places[i].path);
    }
}

/* Half of these changes are in a quiet directory. */
static void fire_or_defer(struct world *w, int i, bool *watch)
{
    if (*watch && below(w, 2) == 0) {
        *watch = false;
        mirror_defer(w->mirror, places[i].path);
    }
    fire(w, i, watch);
}

/* Raises the event of a recursive watch. The znode's own watches raise it too. */
static void report(struct world *w, int i, int type, bool is_watched)
{
    for (int k = i; k >= 0; k = places[k].parent) {
        is_watched |= w->znodes[k].has_recursive_watch;
    }
    if (is_watched && !(w->loses_events && below(w, 4) == 0)) {
        mirror_on_entry(w->mirror, type, places[places[i].parent].path, name_base(places[i].path));
    }
}

static void send_unwatches(struct world *w)
{
    for (char *path; (path = mirror_next_unwatch(w->mirror)) != NULL; free(path)) {
        struct znode *z = &w->znodes[place_of(path)];
        z->has_recursive_watch = z->has_data_watch = z->has_child_watch = false;
        mirror_invalidate(w->mirror, path);
    }
}

static void set_exists(struct world *w, int i, bool exists)
{
    struct znode *z = &w->znodes[i];
    struct znode *parent = &w->znodes[places[i].parent];
    z->exists = exists;
    z->is_refused = false;
    z->secret = ++w->zxid;
    z->stat = (struct Stat){ .czxid = w->zxid, .mzxid = w->zxid, .ephemeralOwner = !below(w, 5) };
    parent->stat.pzxid = w->zxid;
    parent->stat.cversion++;
    parent->stat.numChildren += exists ? 1 : -1;
    report(w, i, exists ? ZOO_CREATED_EVENT : ZOO_DELETED_EVENT, z->has_data_watch);
    if (!exists && z->has_data_watch) {
        mirror_withdraw(w->mirror, places[i].path, true);
    }
    fire(w, i, &z->has_data_watch);
    fire(w, i, &z->has_child_watch);
    (exists ? fire_or_defer : fire)(w, places[i].parent, &parent->has_child_watch);
}

static void change_something(struct world *w)
{
    int i = 1 + below(w, PLACES - 1);
    struct znode *z = &w->znodes[i];
    const struct znode *parent = &w->znodes[places[i].parent];
    int choice = below(w, 8);
    if (!z->exists) {
        if (parent->exists && !parent->stat.ephemeralOwner) {
            set_exists(w, i, true);
        }
    } else if (choice < 4 && z->stat.numChildren == 0) {
        set_exists(w, i, false);
    } else {
        z->stat.mzxid = ++w->zxid;
        if (choice >= 6) {
            z->secret = w->zxid;
            z->stat.aversion++;
            z->is_refused = choice == 7 && !z->is_refused;
        }
        report(w, i, ZOO_CHANGED_EVENT, z->has_data_watch);
        (choice >= 6 ? fire : fire_or_defer)(w, i, &z->has_data_watch);
    }
}

static void reply(struct world *w, struct mirror_read *read)
{
    int i = place_of(read->path);
    struct znode *z = &w->znodes[i];
    char *names[PLACES];
    struct String_vector listing = { 0, names };
    struct ACL entry = { z->secret, { (char *)"world", (char *)"anyone" } };
    struct zkc_result result = { .stat = &z->stat,
                                 .value = (const char *)&z->secret,
                                 .value_len = sizeof(z->secret),
                                 .names = &listing,
                                 .acl = &(struct ACL_vector){ 1, &entry } };
    for (int k = 0; k < PLACES; k++) {
        if (places[k].parent == i && w->znodes[k].exists) {
            names[listing.count++] = (char *)name_base(places[k].path);
        }
    }
    w->listings += read->kind == MIRROR_CHILDREN && listing.count >= LARGE;
    if (read->kind == MIRROR_WATCH) {
        z->has_recursive_watch = true;
        result = (struct zkc_result){ .rc = ZOK };
    } else if (!z->exists ||
               (z->is_refused && read->kind != MIRROR_EXISTS && read->kind != MIRROR_COUNT)) {
        result = (struct zkc_result){ .rc = z->exists ? ZNOAUTH : ZNONODE };
    }
    z->has_child_watch |=
        (read->kind == MIRROR_CHILDREN || read->kind == MIRROR_COUNT) && result.rc == ZOK;
    z->has_data_watch |= read->kind == MIRROR_EXISTS || (read->kind == MIRROR_GET && !result.rc);
    mirror_on_reply(w->mirror, read, &result);
}

/* As cache_db_commit with may_add, else as cache_db_withdraw. */
static void store(struct world *w, const struct list *changes, bool may_add)
{
    list_for_each (l, changes) {
        const struct mirror_change *change = list_entry(l, struct mirror_change, link);
        struct buf *stored = &w->znodes[place_of(change->path)].stored;
        struct record r;
        if (stored->len == 0 && !may_add) {
            continue;
        }
        w->writes++;
        buf_reset(stored);
        buf_append(stored, change->record.data, change->record.len);
        if (stored->len > 0) {
            assert_true(record_decode(stored->data, stored->len, &r));
            assert_int_equal(r.stat.ephemeralOwner, 0);
            if (r.parts & RECORD_DATA) {
                assert_memory_equal(r.data.data, &r.acl.data[0].perms, sizeof(int32_t));
            }
            acl_free(&r.acl);
        }
    }
}

static void commit(struct world *w)
{
    struct list changes;
    struct list withdrawals;
    list_init(&changes);
    list_init(&withdrawals);
    mirror_end_pass(w->mirror, &changes, &withdrawals);
    bool is_frozen = mirror_error(w->mirror) != ZOK;
    store(w, is_frozen ? &withdrawals : &changes, !is_frozen);
    mirror_free_changes(&changes);
    mirror_free_changes(&withdrawals);
}

/* What the cache's thread does in an outage. */
static void store_withdrawals(struct world *w)
{
    struct list withdrawals;
    list_init(&withdrawals);
    mirror_take_withdrawals(w->mirror, &withdrawals);
    store(w, &withdrawals, false);
    mirror_free_changes(&withdrawals);
}

/* Returns false if there is nothing to do. */
static bool step(struct world *w)
{
    send_unwatches(w);
    for (struct mirror_read *read; (read = mirror_next_read(w->mirror)) != NULL;) {
        w->reads[w->read_count++] = read;
    }
    enum mirror_state state = mirror_state(w->mirror);
    if (state == MIRROR_DIRTY) {
        mirror_begin_pass(w->mirror);
    } else if (state == MIRROR_READ) {
        commit(w);
    } else if (state == MIRROR_READING) {
        assert_true(w->read_count > 0);
        struct mirror_read *read = w->reads[0];
        memmove(w->reads, w->reads + 1, (size_t)--w->read_count * sizeof(struct mirror_read *));
        reply(w, read);
    }
    return state != MIRROR_CLEAN && state != MIRROR_FAILED;
}

static void settle(struct world *w)
{
    mirror_end_deferral(w->mirror);
    for (int steps = 0; step(w); steps++) {
        assert_true(steps < 1000);
    }
}

static bool is_expected(const struct world *w, int i)
{
    enum scope scope = scope_of(w->paths, places[i].path);
    if (scope == SCOPE_OUTSIDE || !w->znodes[i].exists || w->znodes[i].stat.ephemeralOwner) {
        return false;
    }
    for (int k = places[i].parent; k >= 0; k = places[k].parent) {
        if (w->znodes[k].is_refused && scope_of(w->paths, places[k].path) == SCOPE_INSIDE) {
            return false;
        }
    }
    return true;
}

static void assert_complete(const struct world *w)
{
    for (int i = 0; i < PLACES; i++) {
        const struct znode *z = &w->znodes[i];
        struct record r;
        assert_int_equal(z->stored.len > 0, is_expected(w, i));
        if (z->stored.len > 0) {
            assert_true(record_decode(z->stored.data, z->stored.len, &r));
            assert_int_equal(r.stat.mzxid, z->stat.mzxid);
            assert_int_equal(r.stat.aversion, z->stat.aversion);
            assert_int_equal(!(r.parts & RECORD_DATA), z->is_refused);
            acl_free(&r.acl);
        }
    }
}

/* Whatever the copy gives, the ensemble would give too. */
static void assert_nothing_withdrawn(const struct world *w, int i)
{
    const struct znode *z = &w->znodes[i];
    struct record r;
    if (z->stored.len > 0) {
        assert_true(z->exists);
        assert_true(record_decode(z->stored.data, z->stored.len, &r));
        assert_true(!r.parts ||
                    (r.stat.czxid == z->stat.czxid && r.stat.aversion == z->stat.aversion));
        acl_free(&r.acl);
    }
}

/* Seeds a new mirror, which has no watches, from the copy. */
static void seed_mirror(struct world *w)
{
    for (int i = 0; i < PLACES; i++) {
        struct znode *z = &w->znodes[i];
        struct record r;
        z->has_data_watch = z->has_child_watch = z->has_recursive_watch = false;
        if (z->stored.len > 0) {
            assert_true(record_decode(z->stored.data, z->stored.len, &r));
            mirror_seed(w->mirror, places[i].path, &r,
                        (struct slice){ buf_head(&z->stored), (int32_t)z->stored.len });
            acl_free(&r.acl);
        }
    }
    mirror_end_seed(w->mirror);
}

static void restart(struct world *w, size_t max_bytes)
{
    mirror_free(w->mirror);
    w->mirror = mirror_new(w->paths, max_bytes, LARGE, 7);
    seed_mirror(w);
}

static void world_init(struct world *w, const char *paths, size_t max_bytes, uint64_t seed)
{
    *w = (struct world){ .mirror = mirror_new(paths, max_bytes, LARGE, seed),
                         .paths = paths,
                         .prng = { seed } };
    w->znodes[0].exists = true;
    mirror_end_seed(w->mirror);
}

static void world_fini(struct world *w)
{
    mirror_free(w->mirror);
    for (int i = 0; i < PLACES; i++) {
        buf_fini(&w->znodes[i].stored);
    }
}

static void assert_no_watch_is_left_over(const struct world *w)
{
    for (int i = 0; i < PLACES; i++) {
        assert_true(!w->znodes[i].has_recursive_watch || is_expected(w, i));
    }
}

static void test_copy_equals_the_tree_after_random_changes(void **state)
{
    (void)state;
    static const char *const scopes[] = { "/", "/a/x:/b", "/a/x/1:/a:/b/z" };
    for (uint64_t seed = 1; seed <= 1500; seed++) {
        struct world w;
        world_init(&w, scopes[seed % 3], 1 << 20, seed);
        w.loses_events = seed % 2;
        for (int round = 0; round < 5; round++) {
            for (int i = 0; i < 100; i++) {
                if (below(&w, 3) == 0) {
                    change_something(&w);
                } else if (below(&w, 30) == 0) {
                    mirror_recheck(w.mirror, 3);
                } else if (below(&w, 30) == 0) {
                    mirror_withdraw(w.mirror, places[below(&w, PLACES)].path, below(&w, 2));
                } else if (below(&w, 20) == 0) {
                    store_withdrawals(&w);
                } else {
                    (void)step(&w);
                }
            }
            settle(&w);
            assert_complete(&w);
            assert_no_watch_is_left_over(&w);
            if (below(&w, 2) == 0) {
                w.paths = scopes[below(&w, 3)];
                restart(&w, 1 << 20);
            }
        }
        world_fini(&w);
    }
}

static void world_init_filled(struct world *w, uint64_t seed)
{
    world_init(w, "/", 1 << 20, seed);
    for (int i = 0; i < 40; i++) {
        change_something(w);
    }
    settle(w);
}

static void create(struct world *w, const char *path)
{
    set_exists(w, place_of(path), true);
    w->znodes[place_of(path)].stat.ephemeralOwner = 0;
}

static void world_init_large(struct world *w)
{
    world_init(w, "/", 1 << 20, 1);
    create(w, "/a");
    create(w, "/a/x");
    create(w, "/a/y");
    settle(w);
    w->listings = 0;
}

static void test_large_directory_is_listed_again_only_if_an_event_is_missing(void **state)
{
    (void)state;
    for (int is_missing = 0; is_missing <= 1; is_missing++) {
        struct world w;
        world_init_large(&w);
        w.znodes[place_of("/a")].has_recursive_watch &= !is_missing;
        create(&w, "/a/xx");
        settle(&w);
        assert_complete(&w);
        set_exists(&w, place_of("/a/y"), false);
        settle(&w);
        create(&w, "/a/y");
        settle(&w);
        assert_complete(&w);
        assert_int_equal(w.listings, is_missing);
        world_fini(&w);
    }
}

static void test_busy_file_ends_the_recursive_watch(void **state)
{
    (void)state;
    struct world w;
    world_init_large(&w);
    assert_true(w.znodes[place_of("/a")].has_recursive_watch);
    mirror_on_entry(w.mirror, ZOO_CHANGED_EVENT, "/a/x/unknown", "busy");
    settle(&w);
    assert_false(w.znodes[place_of("/a")].has_recursive_watch);
    create(&w, "/a/xx");
    settle(&w);
    assert_complete(&w);
    assert_true(w.znodes[place_of("/a")].has_recursive_watch);
    world_fini(&w);
}

static void test_start_rewrites_only_what_differs(void **state)
{
    (void)state;
    struct world w;
    world_init_filled(&w, 1);
    assert_true(w.writes > 2);
    w.writes = 0;
    restart(&w, 1 << 20);
    settle(&w);
    assert_int_equal(w.writes, 0);
    w.znodes[0].stat.mzxid = ++w.zxid;
    restart(&w, 1 << 20);
    settle(&w);
    assert_int_equal(w.writes, 1);
    assert_complete(&w);
    world_fini(&w);
}

static void test_withdrawals_reach_a_copy_above_its_limit(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 500; seed++) {
        struct world w;
        world_init_filled(&w, seed);
        restart(&w, MIRROR_ZNODE_BYTES * (1 + seed % 2));
        for (int i = 0; i < 100; i++) {
            if (below(&w, 5) == 0) {
                change_something(&w);
            } else {
                (void)step(&w);
            }
        }
        settle(&w);
        for (int i = 0; i < PLACES; i++) {
            assert_nothing_withdrawn(&w, i);
        }
        restart(&w, 1 << 20);
        settle(&w);
        assert_complete(&w);
        world_fini(&w);
    }
}

/* The core reads what has changed, and the server is gone before the mirror can. */
static void test_withdrawals_need_no_server(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 500; seed++) {
        struct world w;
        world_init_filled(&w, seed);
        for (int i = 0; i < 5; i++) {
            change_something(&w);
        }
        for (int i = 0; i < PLACES; i++) {
            const struct znode *z = &w.znodes[i];
            mirror_observe(
                w.mirror, places[i].path,
                &(struct zkc_result){ .rc = z->exists ? ZOK : ZNONODE, .stat = &z->stat });
        }
        bool was_stored[PLACES];
        for (int i = 0; i < PLACES; i++) {
            was_stored[i] = w.znodes[i].stored.len > 0;
        }
        store_withdrawals(&w);
        for (int i = 0; i < PLACES; i++) {
            assert_nothing_withdrawn(&w, i);
            if (was_stored[i] && w.znodes[i].exists) {
                assert_true(w.znodes[i].stored.len > 0); /* a replaced one does not look absent */
            }
        }
        settle(&w);
        assert_complete(&w);
        world_fini(&w);
    }
}

static void test_deferred_change_is_read_only_when_the_deferral_ends(void **state)
{
    (void)state;
    struct world w;
    world_init(&w, "/", 1 << 20, 1);
    set_exists(&w, 1, true);
    w.znodes[1].stat.ephemeralOwner = 0;
    settle(&w);
    w.znodes[1].stat.mzxid = ++w.zxid;
    mirror_defer(w.mirror, places[1].path);
    assert_int_equal(mirror_state(w.mirror), MIRROR_CLEAN);
    assert_true(mirror_has_deferred(w.mirror));
    settle(&w);
    assert_false(mirror_has_deferred(w.mirror));
    assert_complete(&w);
    world_fini(&w);
}

static void test_pass_ends_while_a_znode_keeps_changing(void **state)
{
    (void)state;
    struct world w;
    world_init(&w, "/", 1 << 20, 1);
    for (int steps = 0; mirror_state(w.mirror) != MIRROR_READ; steps++) {
        assert_true(steps < 100);
        w.znodes[0].stat.aversion++;
        mirror_invalidate(w.mirror, "/");
        (void)step(&w);
    }
    settle(&w);
    assert_complete(&w);
    world_fini(&w);
}

static void test_tree_above_the_limit_gives_no_changes(void **state)
{
    (void)state;
    struct world w;
    world_init(&w, "/", MIRROR_ZNODE_BYTES, 1);
    settle(&w);
    assert_int_equal(mirror_error(w.mirror), ZKC_TOO_LARGE);
    assert_int_equal(w.znodes[0].stored.len, 0);
    world_fini(&w);
}

/* The core lists every directory while the copy is still being verified. */
static void test_replies_before_the_seed_count(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 500; seed++) {
        struct world w;
        world_init_filled(&w, seed);
        for (int i = 0; i < 5; i++) {
            change_something(&w);
        }
        mirror_free(w.mirror);
        w.mirror = mirror_new(w.paths, 1 << 20, LARGE, seed);
        for (int i = 0; i < PLACES; i++) {
            char *names[PLACES];
            struct String_vector listing = { 0, names };
            for (int k = 0; k < PLACES; k++) {
                if (places[k].parent == i && w.znodes[k].exists) {
                    names[listing.count++] = (char *)name_base(places[k].path);
                }
            }
            const struct zkc_result result = { .stat = &w.znodes[i].stat, .names = &listing };
            if (w.znodes[i].exists) {
                mirror_observe(w.mirror, places[i].path, &result);
            }
        }
        seed_mirror(&w);
        store_withdrawals(&w);
        for (int i = 0; i < PLACES; i++) {
            assert_nothing_withdrawn(&w, i);
        }
        settle(&w);
        assert_complete(&w);
        world_fini(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_copy_equals_the_tree_after_random_changes),
        cmocka_unit_test(test_large_directory_is_listed_again_only_if_an_event_is_missing),
        cmocka_unit_test(test_busy_file_ends_the_recursive_watch),
        cmocka_unit_test(test_start_rewrites_only_what_differs),
        cmocka_unit_test(test_withdrawals_reach_a_copy_above_its_limit),
        cmocka_unit_test(test_withdrawals_need_no_server),
        cmocka_unit_test(test_replies_before_the_seed_count),
        cmocka_unit_test(test_deferred_change_is_read_only_when_the_deferral_ends),
        cmocka_unit_test(test_pass_ends_while_a_znode_keeps_changing),
        cmocka_unit_test(test_tree_above_the_limit_gives_no_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
