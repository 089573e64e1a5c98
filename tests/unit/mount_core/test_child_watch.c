/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_world.h"

#include "fusefs/core/read/tree_watch.h"
#include "fusefs/core/tree/listing.h"

static struct inode *dir;

/* The Stat of /d after so many changes of its names. */
static const struct Stat *after(int changes)
{
    static struct Stat stat;
    stat = (struct Stat){
        .czxid = 5, .mzxid = 5, .pzxid = 6 + changes, .cversion = changes, .numChildren = 1
    };
    return &stat;
}

static void expect_child_watch(void)
{
    const struct zk_request *a = next_question();
    assert_true(a && a->flags & ZKC_CHILD_WATCH);
}

static void answer_renewal(int changes)
{
    expect_child_watch();
    answer_stat("stat /d", after(changes));
}

static void answer_listing(int changes, const char *names)
{
    expect_child_watch();
    answer_names("names /d", after(changes), names);
}

/* name: NULL for an unreadable znode, which the recursive watch does not report. */
static void delete_remotely(const char *name)
{
    if (name) {
        refetch_on_child(core, ZOO_DELETED_EVENT, "/d", name);
    }
    refetch_on_watch(core, ZOO_CHILD_EVENT, "/d");
}

static int begin(void **state)
{
    world_begin(state);
    options.tree_watch = 1;
    core->tree_watch_round = 1;
    dir = inode_add(&core->cache.table, core->cache.table.root, "/d", INODE_DIR);
    dir->nlookup = 1;
    fetch_node(core, dir, NULL, NULL);
    answer_listing(0, "a,b,c");
    answer_data("data /d", after(0), NULL);
    answer_acl("acl /d", after(0));
    return 0;
}

static void test_a_reported_name_needs_no_listing(void **state)
{
    (void)state;
    delete_remotely("a");
    answer_renewal(1);
    assert_int_equal(dir->dir.listing->count, 2);
    assert_true(watch_has_children(dir->watch));
}

static void test_unreported_names_share_one_listing(void **state)
{
    (void)state;
    delete_remotely("a");
    answer_renewal(2);
    delete_remotely(NULL);
    answer_listing(3, "");
    assert_int_equal(dir->dir.listing->count, 0);
}

static void test_a_watch_that_fires_before_the_reply_is_renewed(void **state)
{
    (void)state;
    delete_remotely("a");
    delete_remotely("b");
    answer_renewal(2);
    assert_false(watch_has_children(dir->watch));
    answer_renewal(2);
    assert_true(watch_has_children(dir->watch));
}

static void test_a_failed_renewal_falls_back_to_a_listing(void **state)
{
    (void)state;
    delete_remotely("a");
    answer_rc("stat /d", ZBADARGUMENTS);
    answer_listing(1, "b,c");
}

static void test_lock_entries_delay_the_renewal(void **state)
{
    (void)state;
    delete_remotely(".zklock.a");
    expect_silence();
    pass_time();
    answer_renewal(2);
    answer_listing(2, "b,c");
}

static void test_lock_entries_do_not_delay_a_reported_name(void **state)
{
    (void)state;
    delete_remotely(".zklock.a");
    refetch_on_child(core, ZOO_DELETED_EVENT, "/d", "a");
    answer_renewal(2);
    assert_int_equal(dir->dir.listing->count, 2);
    pass_time();
}

/* The recursive watch does not report a name that was created without a connection. */
static void test_a_delayed_renewal_is_a_pending_request(void **state)
{
    (void)state;
    refetch_on_child(core, ZOO_CREATED_EVENT, "/d", ".zklock.a");
    set_connected(false);
    set_connected(true);
    refetch_on_watch(core, ZOO_CHILD_EVENT, "/d");
    expect_silence();
    assert_int_equal(core->pending_requests, 1);
    pass_time();
    answer_renewal(2);
    answer_listing(2, "a,b,c,new");
    answer_rc("stat /d/new", ZNONODE);
    assert_int_equal(core->pending_requests, 0);
}

/* Until it is set, changes of uncached files go unreported. */
static void test_a_postponed_add_watch_is_a_pending_request(void **state)
{
    (void)state;
    tree_watch_later(core, dir);
    answer_rc("watch tree /d", ZBADARGUMENTS);
    answer_renewal(0);
    answer_stat("stat /d", after(0));
    assert_int_equal(core->pending_requests, 1);
}

static void test_watches_are_removed_only_after_add_watch_is_confirmed(void **state)
{
    (void)state;
    tree_watch_later(core, dir);
    answer_rc("watch tree /d", ZOK);
    answer_renewal(0);
    answer_rc("thin /d", ZOK);
}

static void test_a_refused_add_watch_leaves_both_watches(void **state)
{
    (void)state;
    tree_watch_later(core, dir);
    answer_rc("watch tree /d", ZUNIMPLEMENTED);
    answer_renewal(0);
    const struct zk_request *a = next_question();
    assert_true(a && a->flags & ZKC_WATCH);
    answer_stat("stat /d", after(0));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, begin, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_a_reported_name_needs_no_listing),
        TEST(test_unreported_names_share_one_listing),
        TEST(test_a_watch_that_fires_before_the_reply_is_renewed),
        TEST(test_a_failed_renewal_falls_back_to_a_listing),
        TEST(test_lock_entries_delay_the_renewal),
        TEST(test_lock_entries_do_not_delay_a_reported_name),
        TEST(test_a_delayed_renewal_is_a_pending_request),
        TEST(test_a_postponed_add_watch_is_a_pending_request),
        TEST(test_watches_are_removed_only_after_add_watch_is_confirmed),
        TEST(test_a_refused_add_watch_leaves_both_watches),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
