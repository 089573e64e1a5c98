/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/unwatched_listing.h"

enum { READ_MS = 5000 };

static struct cache cache;
static struct inode
    /* "/d", watched, with an unwatched listing of its names a and b, of which only a was read */
    *dir;

static void on_change(void *owner, enum change change, struct inode *inode)
{
    (void)owner;
    (void)change;
    (void)inode;
}

static int set_up(void **state)
{
    (void)state;
    static const char *const names[] = { "b", "a" };
    cache_init(&cache, 7, 100, on_change, NULL);
    dir = inode_add(&cache.table, cache.table.root, "/d", INODE_DIR);
    dir->nlookup = 1;
    dir->stat_known = true;
    dir->watch.own = WATCH_BOTH;
    dir->dir.listing = listing_new(names, 2);
    dir->dir.unwatched_listing = unwatched_listing_new(dir->dir.listing);
    dir->dir.unwatched_listing->read_ms = READ_MS;
    dir->dir.unwatched_listing->entries[0].stat.czxid = 3;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    cache_fini(&cache);
    return 0;
}

static void test_finds_what_was_read(void **state)
{
    (void)state;
    assert_ptr_equal(unwatched_listing_find(dir->dir.unwatched_listing, "a"),
                     &dir->dir.unwatched_listing->entries[0]);
    assert_null(unwatched_listing_find(dir->dir.unwatched_listing, "b"));
    assert_null(unwatched_listing_find(dir->dir.unwatched_listing, "c"));
    assert_null(unwatched_listing_find(NULL, "a"));
}

static void test_tells_nothing_of_another_life(void **state)
{
    (void)state;
    struct inode *a = inode_add(&cache.table, dir, "/d/a", INODE_FILE);
    a->nlookup = 1;
    assert_non_null(unwatched_listing_find_inode(a));
    a->stat_known = true;
    a->stat.czxid = 3;
    assert_non_null(unwatched_listing_find_inode(a));
    a->stat.czxid = 4;
    assert_null(unwatched_listing_find_inode(a));
}

static void test_lasts_for_a_walk_while_the_names_are_watched(void **state)
{
    (void)state;
    assert_true(unwatched_listing_is_fresh(dir, READ_MS + 99));
    assert_false(unwatched_listing_is_fresh(dir, READ_MS + 100));
    assert_true(unwatched_listing_lasts(dir, READ_MS + 9999));
    assert_false(unwatched_listing_lasts(dir, READ_MS + 10000));
    dir->watch.own = WATCH_DATA;
    assert_false(unwatched_listing_lasts(dir, READ_MS));
}

static void test_who_comes_back_is_no_walker(void **state)
{
    (void)state;
    assert_true(unwatched_listing_is_enough(dir));
    dir->dir.unwatched_listing->is_used = true;
    assert_false(unwatched_listing_is_enough(dir));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_finds_what_was_read),
        TEST(test_tells_nothing_of_another_life),
        TEST(test_lasts_for_a_walk_while_the_names_are_watched),
        TEST(test_who_comes_back_is_no_walker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
