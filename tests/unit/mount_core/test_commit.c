/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_world.h"

#include "fusefs/core/file/commit.h"

static struct inode *file; /* "/f", set to "old" at txn 7 */
static const struct Stat old = { .czxid = 5, .mzxid = 7, .version = 2, .dataLength = 3 };
static const struct Stat new = { .czxid = 5, .mzxid = 9, .version = 3, .dataLength = 3 };
static const struct Stat newer = { .czxid = 5, .mzxid = 12, .version = 5, .dataLength = 5 };

static int set_up(void **state)
{
    world_begin(state);
    file = inode_add(&core->cache.table, core->cache.table.root, "/f", INODE_UNKNOWN);
    file->nlookup = 1;
    cache_learn_value(&core->cache, file, &old, "old", 3, 0);
    file->watch.own = WATCH_CHILDREN; /* the write uses the other one up */
    return 0;
}

enum { OPEN = 1 };

static void on_done(void *arg, int rc)
{
    int *end = arg;
    assert_int_equal(*end, OPEN); /* one answer to each */
    *end = rc;
}

static void check_value(const char *bytes)
{
    assert_int_equal(file->value->len, strlen(bytes));
    assert_memory_equal(file->value->bytes, bytes, strlen(bytes));
}

static void test_a_write_that_got_lost_is_sent_again_and_done_once(void **state)
{
    (void)state;
    int end = OPEN;
    commit_value(core, file, "new", 3, -1, NULL, on_done, &end);
    assert_int_equal(last_version(), -1);
    answer_rc("set /f", ZCONNECTIONLOSS);
    answer_data("data /f", &old, "old");
    assert_int_equal(last_version(), old.version);
    answer_rc("set /f", ZBADVERSION); /* the first one has come after all */
    answer_data("data /f", &new, "new");
    assert_int_equal(end, ZOK);
    check_value("new");
    answer_data("data /f", &new, "new"); /* to watch it again */
    expect_silence();
}

static void test_what_was_appended_to_a_lost_write_is_there_too(void **state)
{
    (void)state;
    int end = OPEN;
    commit_value(core, file, "ne\n", 3, old.version, NULL, on_done, &end);
    answer_rc("set /f", ZCONNECTIONLOSS);
    answer_data("data /f", &newer, "ne\ner");
    assert_int_equal(end, ZOK);
    check_value("ne\ner");
    answer_data("data /f", &newer, "ne\ner");
    expect_silence();
}

static void test_nobody_guesses_what_became_of_a_write(void **state)
{
    (void)state;
    int end = OPEN;
    commit_value(core, file, "new", 3, -1, NULL, on_done, &end);
    answer_rc("set /f", ZCONNECTIONLOSS);
    answer_data("data /f", &newer, "other");
    assert_int_equal(end, ZSYSTEMERROR);
    answer_data("data /f", &newer, "other");
    expect_silence();
}

static struct value *keep(const struct value *now, int64_t param)
{
    (void)param;
    return value_new(now->bytes, now->len, 0, 0);
}

/* The answer was on its way when the watch told of a newer version. */
static void test_what_was_read_too_early_is_read_again(void **state)
{
    (void)state;
    int end = OPEN;
    commit_edit(core, file, keep, 0, NULL, on_done, &end);
    cache_learn_stat(&core->cache, file, &newer, 0);
    answer_data("data /f", &old, "old");
    assert_int_equal(end, OPEN);
    answer_data("data /f", &newer, "newer");
    assert_int_equal(last_version(), newer.version);
    answer_rc("set /f", ZNOAUTH);
    assert_int_equal(end, ZNOAUTH);
    answer_acl("acl /f", &newer); /* whose rights are it that do not suffice? */
    expect_silence();
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_a_write_that_got_lost_is_sent_again_and_done_once),
        TEST(test_what_was_appended_to_a_lost_write_is_there_too),
        TEST(test_what_was_read_too_early_is_read_again),
        TEST(test_nobody_guesses_what_became_of_a_write),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
