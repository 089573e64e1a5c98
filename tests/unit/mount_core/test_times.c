/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/times.h"

static struct cache cache;
static struct inode *dir;

static void on_change(void *owner, enum change change, struct inode *inode)
{
    (void)owner;
    (void)change;
    (void)inode;
}

static struct Stat stat_of(int64_t zxid, int64_t ms)
{
    return (struct Stat){ .czxid = zxid, .mzxid = zxid, .pzxid = zxid, .ctime = ms, .mtime = ms };
}

static struct inode *look_up(const char *path, int64_t zxid, int64_t ms)
{
    struct inode *inode = inode_find_path(&cache.table, path);
    struct Stat stat = stat_of(zxid, ms);
    inode = inode ? inode : inode_add(&cache.table, cache.table.root, path, INODE_UNKNOWN);
    return inode_ref(cache_learn_value(&cache, inode, &stat, NULL, -1, 0));
}

static void learn_names(const char *const *names, size_t count, int64_t pzxid)
{
    struct Stat stat = stat_of(1, 1000);
    bool is_kept;
    stat.pzxid = pzxid;
    cache_learn_children(&cache, dir, &stat, names, count, 0, &is_kept);
}

static int set_up(void **state)
{
    (void)state;
    cache_init(&cache, 7, 100, on_change, NULL);
    cache.wall_ms = 5000;
    dir = look_up("/d", 1, 1000);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    cache_fini(&cache);
    return 0;
}

static int64_t mtime_of(const struct inode *inode)
{
    struct stat out;
    times_show(inode, &out);
    return (int64_t)out.st_mtim.tv_sec * 1000 + out.st_mtim.tv_nsec / 1000000;
}

static void test_directory_is_as_new_as_its_newest_entry(void **state)
{
    (void)state;
    assert_int_equal(mtime_of(dir), 1000);
    times_entry_read(dir, 3000);
    times_entry_read(dir, 2000);
    assert_int_equal(mtime_of(dir), 3000);
    dir->watch.below = WATCH_ARMED; /* it has been shown */
    times_entry_read(dir, 4000);
    assert_int_equal(mtime_of(dir), 3000);
}

static void test_directory_never_goes_back(void **state)
{
    (void)state;
    const char *const names[] = { "a", "b" };
    learn_names(names, 2, 10);
    assert_int_equal(mtime_of(dir), 1000);
    learn_names(names, 1, 11);
    assert_int_equal(mtime_of(dir), 5000);
    cache.wall_ms = 2000; /* somebody has set the clock */
    learn_names(names, 2, 12);
    assert_int_equal(mtime_of(dir), 5001);

    inode_unref(&cache.table, dir); /* the kernel forgets it */
    assert_null(inode_find_path(&cache.table, "/d"));
    dir = look_up("/d", 1, 1000);
    assert_int_equal(mtime_of(dir), 5001);
    learn_names(names, 2, 12);
    assert_int_equal(mtime_of(dir), 5001);

    inode_unref(&cache.table, dir);
    dir = look_up("/d", 1, 1000);
    learn_names(names, 1, 13); /* changed while nobody looked */
    assert_int_equal(mtime_of(dir), 5002);
}

static void test_a_time_that_was_set_lasts_until_the_data_change(void **state)
{
    (void)state;
    const struct timespec old = { .tv_sec = -2, .tv_nsec = 500000001 };
    assert_true(times_set(&cache.table, dir, NULL, &old, cache.wall_ms));
    inode_unref(&cache.table, dir);
    dir = look_up("/d", 1, 1000);
    assert_int_equal(mtime_of(dir), -1500);
    struct stat shown;
    times_show(dir, &shown);
    assert_int_equal(shown.st_mtim.tv_nsec, 500000001);
    struct Stat newer = stat_of(1, 1000);
    newer.mzxid = 20;
    newer.mtime = 6000;
    cache_learn_stat(&cache, dir, &newer, 0);
    assert_int_equal(mtime_of(dir), 6000);
}

static void test_another_znode_of_that_name_has_its_own_times(void **state)
{
    (void)state;
    const struct timespec old = { .tv_sec = 2 };
    assert_true(times_set(&cache.table, dir, &old, &old, cache.wall_ms));
    uint64_t st_ino = dir->st_ino;
    inode_unref(&cache.table, dir);
    dir = look_up("/d", 30, 7000);
    assert_int_equal(mtime_of(dir), 7000);
    assert_int_not_equal(dir->st_ino, st_ino);
}

static void test_rename_keeps_time_and_number(void **state)
{
    (void)state;
    uint64_t st_ino = dir->st_ino;
    cache_renamed(&cache, dir, cache.table.root, "e");
    struct Stat stat = stat_of(40, 8000);
    dir = cache_learn_value(&cache, dir, &stat, NULL, -1, 0);
    assert_int_equal(mtime_of(dir), 1000);
    inode_unref(&cache.table, dir);
    dir = look_up("/e", 40, 8000);
    assert_int_equal(mtime_of(dir), 1000);
    assert_int_equal(dir->st_ino, st_ino);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_directory_is_as_new_as_its_newest_entry, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_directory_never_goes_back, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_time_that_was_set_lasts_until_the_data_change,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_another_znode_of_that_name_has_its_own_times, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_rename_keeps_time_and_number, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
