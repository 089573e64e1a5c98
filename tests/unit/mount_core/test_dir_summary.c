/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/dir_summary.h"
#include "fusefs/core/tree/listing.h"

enum { READ_MS = 5000 };

static struct cache cache;
static struct inode *dir; /* "/d", watched, with a summary */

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
    dir_summary_set(&dir->dir.summary, dir->dir.listing, 1, READ_MS);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    cache_fini(&cache);
    return 0;
}

static void test_expires(void **state)
{
    (void)state;
    assert_true(dir_summary_is_current(dir, READ_MS + 9999));
    assert_false(dir_summary_is_current(dir, READ_MS + 10000));
}

static void test_is_not_current_without_a_child_watch(void **state)
{
    (void)state;
    dir->watch.own = WATCH_DATA;
    assert_false(dir_summary_is_current(dir, READ_MS));
}

static void test_is_not_current_with_other_names(void **state)
{
    (void)state;
    static const char *const names[] = { "a" };
    listing_unref(dir->dir.listing);
    dir->dir.listing = listing_new(names, 1);
    assert_false(dir_summary_is_current(dir, READ_MS));
    assert_true(dir_summary_is_recent(&dir->dir.summary, READ_MS));
}

static void test_is_read_twice_at_most(void **state)
{
    (void)state;
    struct dir_summary *s = &dir->dir.summary;
    assert_false(dir_summary_is_exhausted(s));
    dir_summary_set(s, dir->dir.listing, 1, READ_MS);
    assert_true(dir_summary_is_exhausted(s));
    dir_summary_clear(s);
    assert_false(dir_summary_is_exhausted(s));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_expires),
        TEST(test_is_not_current_without_a_child_watch),
        TEST(test_is_not_current_with_other_names),
        TEST(test_is_read_twice_at_most),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
