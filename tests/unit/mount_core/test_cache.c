/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "fusefs/core/read/perms.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/listing_delta.h"
#include "fusefs/core/tree/watch_gap.h"
#include "tests/lib/alloc_fault.h"

static struct cache cache;
static struct inode *dir; /* "/d", known to the kernel, with its names read */
static char seen[512];    /* what was reported: "CREATED /d/a;" ... */

static void on_change(void *owner, enum change change, struct inode *inode)
{
    static const char *const names[] = { "CREATED", "DELETED", "DATA",  "ACL",
                                         "ATTR",    "WRITTEN", "LISTED" };
    (void)owner;
    if (change == CHANGE_LOADED) {
        return; /* tested with the kernel's size, in test_mount_step.c */
    }
    size_t used = strlen(seen);
    snprintf(seen + used, sizeof(seen) - used, "%s %s;", names[change], inode->path);
}

static void expect(const char *expected)
{
    assert_string_equal(seen, expected);
    seen[0] = '\0';
}

/* A stat as a setData or a create at that zxid leaves it. */
static struct Stat stat_at(int64_t czxid, int64_t mzxid, int len)
{
    struct Stat s;
    memset(&s, 0, sizeof(s));
    s.czxid = czxid;
    s.mzxid = mzxid;
    s.pzxid = czxid;
    s.dataLength = len;
    return s;
}

static struct Stat dir_stat(int64_t pzxid, int children)
{
    struct Stat s = stat_at(1, 1, 0);
    s.pzxid = pzxid;
    s.numChildren = children;
    return s;
}

static void list(int64_t pzxid, size_t count, const char *const *names)
{
    struct Stat s = dir_stat(pzxid, (int)count);
    bool is_kept = false;
    cache_learn_children(&cache, dir, &s, names, count, 0, &is_kept);
    assert_true(is_kept);
}

static int set_up(void **state)
{
    (void)state;
    cache_init(&cache, 7, 100, on_change, NULL);
    dir = inode_add(&cache.table, cache.table.root, "/d", INODE_UNKNOWN);
    dir->nlookup = 1;
    dir->watch.below = WATCH_ARMED;
    list(1, 0, NULL);
    struct Stat s = dir_stat(1, 0);
    cache_learn_value(&cache, dir, &s, NULL, -1, 0);
    seen[0] = '\0';
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    cache_fini(&cache);
    return 0;
}

/* A file that has been known for a while. */
static struct inode *known_file(const char *name, int64_t zxid)
{
    const char *names[] = { name };
    list(zxid, 1, names);
    struct inode *file = inode_find_child(&cache.table, dir, name);
    struct Stat s = stat_at(zxid, zxid, 3);
    cache_learn_value(&cache, file, &s, "abc", 3, 0);
    seen[0] = '\0';
    return file;
}

static void test_kind(void **state)
{
    (void)state;
    static const struct {
        const char *data;
        int len;
        int children;
        enum inode_kind kind;
    } cases[] = {
        { NULL, -1, 0, INODE_DIR }, { "", 0, 0, INODE_FILE }, { "x", 1, 0, INODE_FILE },
        { NULL, -1, 2, INODE_DIR }, { "", 0, 1, INODE_DIR },  { "x", 1, 1, INODE_DIR },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct inode *inode = inode_add(&cache.table, cache.table.root, "/k", INODE_UNKNOWN);
        struct Stat s = stat_at(5, 5, cases[i].len < 0 ? 0 : cases[i].len);
        s.numChildren = cases[i].children;
        cache_learn_value(&cache, inode, &s, cases[i].data, cases[i].len, 0);
        assert_int_equal(inode->kind, cases[i].kind);
        inode_kill(&cache.table, inode);
        inode_reap(&cache.table, inode);
    }
}

static void test_data_are_counted(void **state)
{
    (void)state;
    struct inode *file = known_file("f", 10);
    assert_int_equal(cache.table.data_bytes, 3);
    struct Stat s = stat_at(10, 12, 70);
    cache_learn_stat(&cache, file, &s, 0);
    assert_int_equal(cache.table.data_bytes, 70);
    s = stat_at(15, 15, 20); /* another znode of the name */
    struct inode *next = cache_learn_stat(&cache, file, &s, 0);
    assert_int_equal(cache.table.data_bytes, 20);
    s.mzxid = 16;
    s.version++;
    s.dataLength = 5;
    struct value *ours = value_new("abcde", 5, s.mzxid, s.version);
    cache_wrote(&cache, next, &s, ours, 0);
    value_unref(ours);
    assert_int_equal(cache.table.data_bytes, 5);
    cache_learn_gone(&cache, next);
    assert_int_equal(cache.table.data_bytes, 0);
}

static void test_first_look_announces_nothing(void **state)
{
    (void)state;
    known_file("f", 10);
    struct Stat s = stat_at(10, 10, 3);
    cache_learn_stat(&cache, inode_find_path(&cache.table, "/d/f"), &s, 0);
    expect("");
}

static void test_created_is_announced_when_its_kind_is_known(void **state)
{
    (void)state;
    const char *names[] = { "a" };
    list(10, 1, names);
    expect("ATTR /d;LISTED /d/a;");
    struct inode *a = inode_find_path(&cache.table, "/d/a");
    struct Stat s = stat_at(10, 10, 0);
    cache_learn_stat(&cache, a, &s, 0);
    expect(""); /* empty or null? */
    cache_learn_value(&cache, a, &s, "", 0, 0);
    expect("CREATED /d/a;");
}

static void test_change_is_reported_once(void **state)
{
    (void)state;
    struct inode *f = known_file("f", 10);
    struct Stat s = stat_at(10, 12, 2);
    cache_learn_value(&cache, f, &s, "xy", 2, 77);
    expect("DATA /d/f;");
    assert_int_equal(f->value->mzxid, 12);
    assert_int_equal(f->changed_ms, 77);
    cache_learn_value(&cache, f, &s, "xy", 2, 78);
    expect("");
}

static void test_older_answer_changes_nothing(void **state)
{
    (void)state;
    struct inode *f = known_file("f", 10);
    struct Stat s = stat_at(10, 9, 1);
    cache_learn_value(&cache, f, &s, "x", 1, 0);
    expect("");
    assert_int_equal(f->value->len, 3);
    struct Stat other_life = stat_at(4, 20, 1);
    assert_ptr_equal(cache_learn_stat(&cache, f, &other_life, 0), f);
    expect("");
}

static void test_set_acl(void **state)
{
    (void)state;
    struct inode *f = known_file("f", 10);
    cache_learn_perms(&cache, f, PERMS_ALL, 0);
    struct Stat s = stat_at(10, 10, 3);
    s.aversion = 1;
    cache_learn_stat(&cache, f, &s, 0);
    expect("ACL /d/f;");
    assert_false(f->perms_known);
    cache_learn_perms(&cache, f, 1, 0); /* an answer from before */
    assert_false(f->perms_known);
}

static void test_own_write_is_not_a_change(void **state)
{
    (void)state;
    struct inode *f = known_file("f", 10);
    struct Stat s = stat_at(10, 12, 2);
    s.version = 1;
    struct value *ours = value_new("xy", 2, s.mzxid, s.version);
    cache_wrote(&cache, f, &s, ours, 0);
    value_unref(ours);
    expect("WRITTEN /d/f;");
    cache_learn_value(&cache, f, &s, "xy", 2, 0);
    expect("");
    struct Stat theirs = stat_at(10, 13, 1);
    cache_learn_value(&cache, f, &theirs, "z", 1, 0);
    expect("DATA /d/f;");
}

/* No watch tells of a new ACL: the answer to a setData may be the first to do so. */
static void test_own_write_shows_an_acl_that_others_have_set(void **state)
{
    (void)state;
    struct inode *f = known_file("f", 10);
    cache_learn_perms(&cache, f, PERMS_ALL, 0);
    struct Stat s = stat_at(10, 12, 0);
    s.aversion = 1;
    cache_wrote(&cache, f, &s, NULL, 0);
    expect("ACL /d/f;WRITTEN /d/f;");
    assert_false(f->perms_known);
}

static void test_value_without_memory_is_not_kept(void **state)
{
    (void)state;
    struct inode *f = known_file("f", 10);
    struct Stat s = stat_at(10, 12, 1);
    alloc_fault_set(1);
    cache_learn_value(&cache, f, &s, "x", 1, 0);
    assert_int_equal(alloc_fault_left(), 0);
    expect("DATA /d/f;");
    assert_null(f->value);
    cache_learn_value(&cache, f, &s, "x", 1, 0);
    expect("");
    assert_int_equal(f->value->len, 1);
}

/* Whatever fails, the next answer is compared with the names from before. */
static void test_names_without_memory_are_as_if_not_read(void **state)
{
    (void)state;
    const char *before[] = { "a" };
    const char *after[] = { "a", "b" };
    list(20, 1, before);
    bool is_kept = false;
    struct Stat s = dir_stat(21, 2);
    for (int64_t nth = 1; !is_kept; nth++) {
        seen[0] = '\0';
        alloc_fault_set(nth);
        cache_learn_children(&cache, dir, &s, after, 2, 0, &is_kept);
        assert_int_equal(dir->dir.listing->count, is_kept ? 2 : 1);
    }
    alloc_fault_set(0);
    expect("LISTED /d/b;");
}

/* Tells of each, "+a" or "-a", and then shows the Stat, which counts so many changes since the names were read. */
static bool learn_delta(int64_t pzxid, int counted, size_t count, const char *const *delta)
{
    struct Stat s = dir_stat(pzxid, 1);
    s.cversion = dir->dir.deletions.cversion + counted;
    for (size_t i = 0; i < count; i++) {
        listing_delta_add(&dir->dir.delta, delta[i] + 1, delta[i][0] == '+');
    }
    return cache_learn_delta(&cache, dir, &s, 0);
}

static void test_news_are_as_good_as_the_names(void **state)
{
    (void)state;
    known_file("a", 10);
    const char *names[] = { "a", "b" };
    list(20, 2, names);
    seen[0] = '\0';
    const char *delta[] = { "+c", "-a" };
    assert_true(learn_delta(22, 2, 2, delta));
    expect("ATTR /d;LISTED /d/c;DELETED /d/a;");
    assert_int_equal(dir->dir.listing->count, 2);
    assert_true(listing_has(dir->dir.listing, "b") && listing_has(dir->dir.listing, "c"));
    assert_null(dir->dir.delta);
    /* What is as it was is no difference. */
    const char *back[] = { "-b", "+b", "+d", "-d" };
    assert_true(learn_delta(26, 4, 4, back));
    expect("ATTR /d;");
}

static void test_news_that_are_not_all(void **state)
{
    (void)state;
    known_file("b", 10);
    const char *names[] = { "a", "b" };
    list(20, 2, names);
    seen[0] = '\0';
    const char *delta[] = { "-a" };
    assert_false(learn_delta(22, 2, 1, delta));
    assert_false(learn_delta(22, 0, 0, delta));
    expect("");
    assert_int_equal(dir->dir.listing->count, 2);
    const char *after[] = { "a" };
    list(22, 1, after);
    expect("ATTR /d;DELETED /d/b;");
    assert_null(dir->dir.delta);
}

static void test_more_news_than_are_kept(void **state)
{
    (void)state;
    const char *names[] = { "a" };
    list(20, 1, names);
    for (int i = 0; i < LISTING_DELTA_KEPT_MAX + 1; i++) {
        assert_int_equal(listing_delta_is_complete(dir->dir.delta), i > 0);
        assert_true(listing_delta_add(&dir->dir.delta, i % 2 ? "a" : "b", i % 2));
    }
    assert_false(listing_delta_is_complete(dir->dir.delta));
    assert_false(learn_delta(22, LISTING_DELTA_KEPT_MAX + 1, 0, NULL));
}

static void test_delta_without_memory(void **state)
{
    (void)state;
    const char *names[] = { "a" };
    list(20, 1, names);
    seen[0] = '\0';
    const char *delta[] = { "+b" };
    struct listing *open_directory = listing_ref(dir->dir.listing);
    alloc_fault_set(1);
    assert_false(learn_delta(21, 1, 1, delta));
    alloc_fault_set(0);
    const char *after[] = { "a", "b" };
    list(21, 2, after);
    expect("ATTR /d;LISTED /d/b;");
    assert_int_equal(open_directory->count, 1);
    listing_unref(open_directory);
}

/* In a directory of which only the names are known. */
static void test_change_of_a_file_that_is_not_known(void **state)
{
    (void)state;
    const char *names[] = { "a" };
    list(20, 1, names);
    inode_reap(&cache.table, inode_find_path(&cache.table, "/d/a"));
    cache_note_changed(&cache, dir, "a");
    expect("ATTR /d;LISTED /d/a;"); /* the names of before: each child is kept */
    dir->watch.below = WATCH_ARMED_MANY;
    inode_reap_children(&cache.table, dir);
    assert_null(inode_find_path(&cache.table, "/d/a"));
    cache_note_changed(&cache, dir, "b");
    expect("");
    cache_note_changed(&cache, dir, "a");
    expect("LISTED /d/a;");
    struct inode *a = inode_ref(inode_find_path(&cache.table, "/d/a"));
    struct Stat s = stat_at(5, 21, 1);
    cache_learn_stat(&cache, a, &s, 0);
    expect("DATA /d/a;");
    cache_note_changed(&cache, dir, "a");
    expect(""); /* its own watch tells */
    inode_unref(&cache.table, a);
}

/* The directory has the file "a", of which only the name is known. */
static void list_too_many(void)
{
    const char *names[] = { "a" };
    list(20, 1, names);
    dir->watch.below = WATCH_ARMED_MANY;
    inode_reap_children(&cache.table, dir);
    expect("ATTR /d;LISTED /d/a;");
}

/* Somebody looks "a" up, and the kernel forgets it again. */
static void look_at_a(int64_t mzxid)
{
    struct inode *a = inode_ref(inode_get_child(&cache.table, dir, "a", INODE_UNKNOWN));
    struct Stat s = stat_at(5, mzxid, 1);
    cache_learn_stat(&cache, a, &s, 0);
    inode_unref(&cache.table, a);
}

static void test_change_of_a_file_that_is_being_looked_up(void **state)
{
    (void)state;
    list_too_many();
    inode_get_child(&cache.table, dir, "a", INODE_UNKNOWN);
    cache_note_changed(&cache, dir, "a");
    look_at_a(21);
    expect("LISTED /d/a;DATA /d/a;");
}

static void test_file_that_is_not_known_is_made_anew(void **state)
{
    (void)state;
    list_too_many();
    cache_note_created(&cache, dir, "b");
    expect(""); /* the names tell */
    cache_note_created(&cache, dir, "a");
    look_at_a(21);
    expect("DELETED /d/a;LISTED /d/a;CREATED /d/a;");
}

static void test_first_look_finds_what_was_missed_once(void **state)
{
    (void)state;
    list_too_many();
    watch_gap_open(&dir->dir.gaps, dir->dir.listing, 30);
    look_at_a(30);
    expect("");
    watch_gap_open(&dir->dir.gaps, dir->dir.listing, 40); /* the line is lost again at once */
    look_at_a(31);
    expect("DATA /d/a;");
    look_at_a(31);
    assert_non_null(watch_gap_close(&dir->dir.gaps, 50));
    assert_false(watch_gap_take(&dir->dir.gaps, "a", 31)); /* as the search asks */
    assert_false(watch_gap_take(&dir->dir.gaps, "b", 45));
    look_at_a(51);
    expect("");
    assert_true(watch_gap_take(&dir->dir.gaps, "a", 50));
    assert_null(watch_gap_close(&dir->dir.gaps, 60));
}

/* Looks "a" up, and then opens a watch gap, as a lost connection does. Returns a reference. */
static struct inode *hold_a_before_a_gap(void)
{
    list_too_many();
    struct inode *a = inode_ref(inode_get_child(&cache.table, dir, "a", INODE_UNKNOWN));
    look_at_a(30);
    watch_gap_open(&dir->dir.gaps, dir->dir.listing, 30);
    expect("");
    return a;
}

static void test_own_write_in_a_gap_is_not_reported_as_missed(void **state)
{
    (void)state;
    struct inode *a = hold_a_before_a_gap();
    struct Stat s = stat_at(5, 31, 1);
    cache_wrote(&cache, a, &s, NULL, 0);
    expect("WRITTEN /d/a;");
    inode_unref(&cache.table, a);
    assert_null(inode_find_child(&cache.table, dir, "a"));
    look_at_a(31);
    expect("");
    look_at_a(32); /* Another client has written the file since. */
    expect("DATA /d/a;");
}

static void test_own_create_in_a_gap_is_not_reported_as_missed(void **state)
{
    (void)state;
    struct inode *a = hold_a_before_a_gap();
    cache_removed(&cache, a);
    inode_unref(&cache.table, a);
    struct Stat s = stat_at(31, 31, 1);
    inode_reap(&cache.table, cache_created(&cache, dir, "a", &s, INODE_FILE));
    assert_null(inode_find_child(&cache.table, dir, "a"));
    look_at_a(31);
    expect("");
    look_at_a(32); /* Another client has written the file since. */
    expect("DATA /d/a;");
}

static void test_own_create_and_delete_are_not_announced(void **state)
{
    (void)state;
    struct Stat s = stat_at(20, 20, 0);
    struct inode *f = cache_created(&cache, dir, "new", &s, INODE_FILE);
    f->nlookup = 1;
    const char *names[] = { "new" };
    list(20, 1, names);
    expect("ATTR /d;");
    assert_ptr_equal(inode_find_path(&cache.table, "/d/new"), f);
    cache_removed(&cache, f);
    list(21, 0, NULL);
    expect("ATTR /d;");
    assert_true(f->dead);
}

static void test_own_create_frees_the_unused_inode_of_an_earlier_znode(void **state)
{
    (void)state;
    uint64_t earlier = known_file("f", 10)->ino;
    struct Stat s = stat_at(20, 20, 0);
    cache_created(&cache, dir, "f", &s, INODE_FILE);
    assert_null(inode_find(&cache.table, earlier));
}

static void test_deleted_by_its_own_watch_then_by_the_listing(void **state)
{
    (void)state;
    struct inode *f = known_file("f", 10);
    f->nlookup = 1;
    cache_learn_gone(&cache, f);
    expect("DELETED /d/f;");
    assert_false(listing_has(dir->dir.listing, "f"));
    list(11, 0, NULL);
    expect("ATTR /d;");
}

static void test_deleted_by_the_listing_then_by_its_own_watch(void **state)
{
    (void)state;
    struct inode *f = known_file("f", 10);
    f->nlookup = 1;
    list(11, 0, NULL);
    expect("ATTR /d;DELETED /d/f;");
    cache_learn_gone(&cache, f);
    expect("");
}

static void test_deleted_and_created_again_is_another_inode(void **state)
{
    (void)state;
    struct inode *f = known_file("f", 10);
    f->nlookup = 1;
    struct Stat s = stat_at(12, 12, 1);
    struct inode *next = cache_learn_value(&cache, f, &s, "x", 1, 0);
    assert_true(f->dead);
    assert_true(next->ino != f->ino);
    expect("DELETED /d/f;CREATED /d/f;");
}

static void test_created_and_gone_before_it_was_read(void **state)
{
    (void)state;
    const char *names[] = { "a" };
    list(10, 1, names);
    seen[0] = '\0';
    struct inode *a = inode_ref(inode_find_path(&cache.table, "/d/a"));
    cache_learn_gone(&cache, a);
    list(11, 0, NULL);
    expect("ATTR /d;");
    inode_unref(&cache.table, a);
}

static void test_file_that_gains_a_child_is_a_new_directory(void **state)
{
    (void)state;
    struct inode *f = known_file("f", 10);
    f->nlookup = 1;
    struct Stat s = stat_at(10, 10, 3);
    s.pzxid = 15;
    s.numChildren = 1;
    const char *names[] = { "child" };
    bool is_kept = false;
    struct inode *next = cache_learn_children(&cache, f, &s, names, 1, 0, &is_kept);
    assert_true(f->dead);
    assert_int_equal(next->kind, INODE_DIR);
    expect("ATTR /d/f;DELETED /d/f;ATTR /d;CREATED /d/f;");
}

static void test_directory_stays_one_without_children(void **state)
{
    (void)state;
    struct Stat s = stat_at(1, 30, 4);
    assert_ptr_equal(cache_learn_value(&cache, dir, &s, "data", 4, 0), dir);
    assert_int_equal(dir->kind, INODE_DIR);
}

static void test_values_are_dropped_longest_unused_first(void **state)
{
    (void)state;
    char bytes[60] = { 0 };
    struct inode *kept[3];
    for (int i = 0; i < 3; i++) {
        char path[16];
        snprintf(path, sizeof(path), "/v%d", i);
        kept[i] = inode_add(&cache.table, cache.table.root, path, INODE_UNKNOWN);
        kept[i]->nlookup = 1;
    }
    for (int i = 0; i < 2; i++) {
        struct Stat s = stat_at(50 + i, 50 + i, 40);
        cache_learn_value(&cache, kept[i], &s, bytes, 40, 0);
    }
    cache_touch_value(&cache, kept[0]);
    struct Stat s = stat_at(52, 52, 60);
    cache_learn_value(&cache, kept[2], &s, bytes, 60, 0);
    assert_non_null(kept[0]->value);
    assert_null(kept[1]->value);
    assert_non_null(kept[2]->value);
    assert_int_equal(cache.table.value_bytes, 100);
    inode_kill(&cache.table, kept[2]);
    inode_forget(&cache.table, kept[2], 1);
    assert_int_equal(cache.table.value_bytes, 40);
}

static void test_rename_over_a_file(void **state)
{
    (void)state;
    struct inode *target = known_file("f", 10);
    target->nlookup = 1;
    const char *names[] = { "f", "temp" };
    list(11, 2, names);
    struct inode *temp = inode_find_path(&cache.table, "/d/temp");
    temp->nlookup = 1;
    seen[0] = '\0';
    cache_renamed(&cache, temp, dir, "f");
    assert_true(target->dead);
    assert_ptr_equal(inode_find_path(&cache.table, "/d/f"), temp);
    struct Stat s = stat_at(10, 12, 3); /* the target's znode, with the source's bytes */
    cache_learn_value(&cache, temp, &s, "new", 3, 0);
    const char *after[] = { "f" };
    list(12, 1, after);
    expect("ATTR /d;");
}

/* A look at a name can be answered before the directory's names are read again. Without a server they are all that is left of
 * it once the kernel has forgotten the file. */
static void test_name_that_is_seen_early_is_listed_and_announced_once(void **state)
{
    (void)state;
    struct inode *file = inode_get_child(&cache.table, dir, "a", INODE_UNKNOWN);
    struct inode *closed = inode_get_child(&cache.table, dir, "b", INODE_UNKNOWN);
    struct Stat s = stat_at(10, 10, 3);
    cache_learn_value(&cache, file, &s, "abc", 3, 0);
    cache_learn_refused(&cache, closed);
    assert_true(listing_has(dir->dir.listing, "a"));
    assert_true(listing_has(dir->dir.listing, "b"));
    expect("CREATED /d/a;CREATED /d/b;");

    list(11, 2, (const char *[]){ "a", "b" });
    expect("ATTR /d;");
    assert_int_equal(dir->dir.deletions.come, 0);
}

/* The event helper would show it to the kernel as a file. */
static void test_no_event_while_the_type_is_unknown(void **state)
{
    (void)state;
    struct inode *empty = inode_add(&cache.table, dir, "/d/e", INODE_UNKNOWN);
    struct Stat s = stat_at(2, 2, 0);
    cache_learn_stat(&cache, empty, &s, 0);
    assert_int_equal(empty->kind, INODE_UNKNOWN);
    s.mzxid = 3;
    s.aversion = 1;
    cache_learn_stat(&cache, empty, &s, 0);
    expect("ATTR /d/e;");
    assert_true(empty->unreported.data);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_kind),
        TEST(test_data_are_counted),
        TEST(test_first_look_announces_nothing),
        TEST(test_created_is_announced_when_its_kind_is_known),
        TEST(test_change_is_reported_once),
        TEST(test_older_answer_changes_nothing),
        TEST(test_set_acl),
        TEST(test_own_write_is_not_a_change),
        TEST(test_own_write_shows_an_acl_that_others_have_set),
        TEST(test_value_without_memory_is_not_kept),
        TEST(test_names_without_memory_are_as_if_not_read),
        TEST(test_news_are_as_good_as_the_names),
        TEST(test_news_that_are_not_all),
        TEST(test_more_news_than_are_kept),
        TEST(test_delta_without_memory),
        TEST(test_change_of_a_file_that_is_not_known),
        TEST(test_change_of_a_file_that_is_being_looked_up),
        TEST(test_file_that_is_not_known_is_made_anew),
        TEST(test_first_look_finds_what_was_missed_once),
        TEST(test_own_write_in_a_gap_is_not_reported_as_missed),
        TEST(test_own_create_in_a_gap_is_not_reported_as_missed),
        TEST(test_own_create_and_delete_are_not_announced),
        TEST(test_own_create_frees_the_unused_inode_of_an_earlier_znode),
        TEST(test_deleted_by_its_own_watch_then_by_the_listing),
        TEST(test_deleted_by_the_listing_then_by_its_own_watch),
        TEST(test_deleted_and_created_again_is_another_inode),
        TEST(test_created_and_gone_before_it_was_read),
        TEST(test_file_that_gains_a_child_is_a_new_directory),
        TEST(test_directory_stays_one_without_children),
        TEST(test_values_are_dropped_longest_unused_first),
        TEST(test_rename_over_a_file),
        TEST(test_no_event_while_the_type_is_unknown),
        TEST(test_name_that_is_seen_early_is_listed_and_announced_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
