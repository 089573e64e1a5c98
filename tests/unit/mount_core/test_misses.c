/* SPDX-License-Identifier: Apache-2.0 */
/* Which looks for a missing name ask the server. */
#include "tests/unit/mount_znodes.h"

#include "fusefs/core/read/fetch.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/misses.h"
#include "fusefs/core/tree/refresh_plan.h"

static const struct op look = { .kind = OP_LOOKUP, .ino = FUSE_ROOT_ID, .name = "flag" };

static int set_up(void **state)
{
    znodes_begin(state);
    fetch_arm(core, core->cache.table.root, NULL, NULL);
    serve_all();
    return 0;
}

static bool is_missing_without_a_request(void)
{
    call(look);
    bool has_asked = next_question() != NULL;
    serve_all();
    assert_int_equal(reply, ENOENT);
    return !has_asked;
}

static void fire(int type, const char *path)
{
    run_notifier((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = type, .path = path });
}

static void test_only_the_first_look_asks(void **state)
{
    (void)state;
    assert_false(is_missing_without_a_request());
    assert_true(is_missing_without_a_request());
    assert_int_equal(core->cache.table.root->dir.deletions.count, 0);
}

static void test_a_look_after_the_event_finds_the_name_before_the_listing(void **state)
{
    (void)state;
    assert_int_equal(perform(look), ENOENT);
    znode_put("/flag", "x");
    fire(ZOO_CHILD_EVENT, "/");
    assert_int_equal(perform(look), 0);
}

static void test_a_repeated_look_takes_the_place_of_a_delayed_listing(void **state)
{
    (void)state;
    struct inode *root = core->cache.table.root;
    assert_int_equal(perform(look), ENOENT);
    root->dir.listing->is_lock_traffic = true;
    fire(ZOO_CHILD_EVENT, "/");
    assert_null(next_question());
    call(look);
    assert_int_equal(next_question()->kind, ZK_REQUEST_CHILDREN);
    serve_one();
    assert_int_equal(reply, ENOENT);
    assert_true(is_missing_without_a_request());
    now_ms += REFRESH_RELIST_PAUSE_MS_MAX;
    pass_time();
    assert_null(next_question());
}

static void test_a_name_that_has_existed_is_asked_for_again(void **state)
{
    (void)state;
    assert_int_equal(perform(look), ENOENT);
    const struct open_file f = open_name("flag", O_WRONLY | O_CREAT | O_EXCL);
    close_file(&f);
    assert_false(misses_has(&core->cache.misses, FUSE_ROOT_ID, "flag"));
}

static void test_the_table_keeps_the_newest_names_of_each_directory(void **state)
{
    (void)state;
    static struct misses m;
    enum { COUNT = 4 * MISSES_SETS * MISSES_WAYS, RECENT = 1000 };
    for (uint64_t dir = 0; dir < COUNT; dir++) {
        misses_add(&m, dir, ".gitignore");
    }
    for (uint64_t dir = COUNT - RECENT; dir < COUNT; dir++) {
        assert_true(misses_has(&m, dir, ".gitignore"));
        assert_false(misses_has(&m, dir, ".gitattributes"));
        misses_remove(&m, dir, ".gitignore");
        assert_false(misses_has(&m, dir, ".gitignore"));
    }
    assert_false(misses_has(&m, 0, ".gitignore"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, znodes_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_the_first_look_asks),
        TEST(test_a_look_after_the_event_finds_the_name_before_the_listing),
        TEST(test_a_repeated_look_takes_the_place_of_a_delayed_listing),
        TEST(test_a_name_that_has_existed_is_asked_for_again),
        cmocka_unit_test(test_the_table_keeps_the_newest_names_of_each_directory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
