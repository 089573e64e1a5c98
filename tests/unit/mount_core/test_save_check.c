/* SPDX-License-Identifier: Apache-2.0 */
/* Which saves ask a server first, and what the answers do. */
#include "tests/unit/mount_calls.h"

enum { REWRITE = O_WRONLY | O_TRUNC, APPEND = O_WRONLY | O_APPEND };
enum { QUOTA_EXCEEDED = -125 }; /* libzookeeper has no name for it */

static const struct Stat any = { .czxid = 2, .mzxid = 2, .pzxid = 2 };

static void call_open(int flags)
{
    call((struct op){ .kind = OP_OPEN, .ino = file, .has_file = true, .file.flags = flags });
}

/* Returns a file that is open for rewriting, whose open has asked nothing. */
static struct fuse_file_info open_unasked(void)
{
    call_open(REWRITE);
    assert_int_equal(reply, 0);
    expect_silence();
    return replied.file;
}

/* The value of /f is cached, and a server has just confirmed that it can be saved. */
static int set_up_confirmed(void **state)
{
    set_up(state);
    call_on(OP_RELEASE, file, open_file(O_RDONLY), NULL);
    shows_checks = true;
    session.quota_changes++;
    call_open(REWRITE);
    answer_acl("acl /f", &old);
    answer_names("names /zookeeper/quota", &any, "other");
    assert_int_equal(reply, 0);
    return 0;
}

static int tear_down(void **state)
{
    close_session();
    return world_end(state);
}

static void answer_quota(const char *limits, const char *usage)
{
    answer_data("data /zookeeper/quota/f/zookeeper_limits", &any, limits);
    answer_data("data /zookeeper/quota/f/zookeeper_stats", &any, usage);
}

static void test_rewrite_reuses_an_answer_for_100_ms(void **state)
{
    (void)state;
    now_ms += 99;
    call_on(OP_WRITE, file, open_unasked(), "new");
    assert_int_equal(reply, 0);
    expect_silence();
    now_ms += 1;
    call_open(REWRITE);
    assert_int_equal(reply, NO_REPLY);
    answer_acl("acl /f", &old);
    assert_int_equal(reply, 0);
    expect_silence();
}

static void test_late_answer_to_an_interrupted_open_is_not_reused(void **state)
{
    (void)state;
    now_ms += 100;
    call_open(REWRITE);
    signal_caller(CALLER_DIES);
    assert_int_equal(reply, EINTR);
    answer_acl("acl /f", &old);
    call_open(REWRITE);
    assert_int_equal(reply, NO_REPLY);
    answer_acl("acl /f", &old);
    assert_int_equal(reply, 0);
}

static void test_silent_server_fails_the_open(void **state)
{
    (void)state;
    now_ms += 100;
    call_open(REWRITE);
    answer_rc("acl /f", ZOPERATIONTIMEOUT);
    answer_rc("acl /f", ZOPERATIONTIMEOUT);
    assert_int_equal(reply, ETIMEDOUT);
}

static void test_check_outlasts_one_timeout(void **state)
{
    (void)state;
    now_ms += 100;
    call_open(REWRITE);
    answer_rc("acl /f", ZOPERATIONTIMEOUT);
    answer_acl("acl /f", &old);
    assert_int_equal(reply, 0);
}

static void test_append_asks_once_even_after_a_recent_answer(void **state)
{
    (void)state;
    call_open(APPEND);
    const struct fuse_file_info log = replied.file;
    call_on(OP_WRITE, file, log, "a");
    assert_int_equal(reply, NO_REPLY);
    answer_acl("acl /f", &old);
    assert_int_equal(reply, 0);
    now_ms += 60000;
    call_on(OP_WRITE, file, log, "b");
    assert_int_equal(reply, 0);
    expect_silence();
}

static void test_quota_that_is_set_before_the_answer_is_read(void **state)
{
    (void)state;
    now_ms += 100;
    call_open(REWRITE);
    session.quota_changes++;
    answer_acl("acl /f", &old);
    answer_names("names /zookeeper/quota", &any, "f,other");
    answer_quota("count=-1,bytes=-1=;byteHardLimit=10;countHardLimit=-1", "count=1,bytes=8");
    assert_int_equal(reply, 0);
    const struct fuse_file_info fi = replied.file;

    call_on(OP_WRITE, file, fi, "0123456789");
    assert_int_equal(reply, 0);
    expect_silence();

    call_on(OP_WRITE, file, fi, "0123456789A");
    answer_acl("acl /f", &old);
    answer_quota("count=-1,bytes=-1=;byteHardLimit=10;countHardLimit=-1", "count=1,bytes=8");
    answer_rc("multi /f", QUOTA_EXCEEDED);
    assert_int_equal(reply, EDQUOT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_confirmed, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_rewrite_reuses_an_answer_for_100_ms),
        TEST(test_late_answer_to_an_interrupted_open_is_not_reused),
        TEST(test_silent_server_fails_the_open),
        TEST(test_check_outlasts_one_timeout),
        TEST(test_append_asks_once_even_after_a_recent_answer),
        TEST(test_quota_that_is_set_before_the_answer_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
