/* SPDX-License-Identifier: Apache-2.0 */
/* Requests whose caller gets a signal. */
#include "tests/unit/mount_calls.h"

static void test_a_signal_does_not_end_a_close(void **state)
{
    (void)state;
    const struct fuse_file_info fi = open_file(O_WRONLY | O_APPEND);
    call_on(OP_WRITE, file, fi, "more");
    call_on(OP_FLUSH, file, fi, NULL);
    signal_caller(CALLER_WAITS);
    now_ms += 60000;
    pass_time();
    assert_int_equal(reply, NO_REPLY);
    answer_data("data /f", &old, "old text");
    answer_rc("set /f", ZBADARGUMENTS);
    assert_int_equal(reply, EINVAL);
}

static void test_a_change_that_waits_for_a_server_is_called_back(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = "d" });
    struct zk_request *create = next_question();
    signal_caller(CALLER_DIES);
    struct zk_request *withdraw = list_entry(questions.prev, struct zk_request, link);
    assert_int_equal(withdraw->kind, ZK_REQUEST_CANCEL);
    assert_int_equal(withdraw->id, create->id);
    answer_request(withdraw, &(struct zkc_result){ .rc = ZOK });
    assert_int_equal(reply, NO_REPLY); /* it may have been sent */
    answer_rc("create /d", ZKC_WITHDRAWN);
    assert_int_equal(reply, EINTR);
}

static void test_a_change_that_may_have_been_done_is_not_called_back(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = "d" });
    answer_rc("create /d", ZCONNECTIONLOSS);
    answer_rc("stat /d", ZNONODE);
    now_ms += 60000;
    signal_caller(CALLER_ASKS);
    assert_int_equal(reply, NO_REPLY);
    answer_rc("create /d", ZNOAUTH);
    assert_int_equal(reply, EIO);
}

static void test_who_is_told_that_nothing_is_changed_changes_nothing(void **state)
{
    (void)state;
    call((struct op){
        .kind = OP_SETATTR, .ino = file, .flags = FUSE_SET_ATTR_MTIME | FUSE_SET_ATTR_MTIME_NOW });
    signal_caller(CALLER_DIES);
    assert_int_equal(reply, EINTR);
    answer_data("data /f", &old, "old text");
    assert_int_equal(next_question()->refusal, ZKC_WITHDRAWN);
    answer_request(next_question(), &(struct zkc_result){ .rc = ZKC_WITHDRAWN });
}

/* The caller of the request that waits is killed. The kernel takes his call for failed, and raises no event. */
static void kill_caller(void)
{
    now_ms += 5000;
    signal_caller(CALLER_DIES);
    assert_int_equal(reply, EINTR);
    struct zk_request *withdrawal = list_entry(questions.prev, struct zk_request, link);
    assert_int_equal(withdrawal->kind, ZK_REQUEST_CANCEL);
    answer_request(withdrawal, &(struct zkc_result){ .rc = ZOK }); /* too late */
}

static void test_the_save_of_who_was_killed_is_told(void **state)
{
    (void)state;
    const struct Stat saved = { .czxid = 5, .mzxid = 9, .pzxid = 5, .version = 3, .dataLength = 8 };
    const struct fuse_file_info fi = open_file(O_WRONLY);
    call_on(OP_WRITE, file, fi, "new");
    answer_data("data /f", &old, "old text");
    call_on(OP_FLUSH, file, fi, NULL);
    kill_caller();
    answer_stat("set /f", &saved);
    assert_int_equal(count_events(EVENT_FILE_CHANGED), 1);
}

static void test_the_deletion_of_who_was_killed_is_told(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" });
    answer_acl("acl /f", &old);
    kill_caller();
    run_notifier(
        (struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_DELETED_EVENT, .path = "/f" });
    answer_rc("delete /f", ZOK);
    answer_rc("data /f", ZNONODE);
    assert_int_equal(count_events(EVENT_FILE_DELETED), 1);
}

static void test_the_directory_of_who_was_killed_is_told(void **state)
{
    (void)state;
    const struct Stat empty = { .czxid = 9, .mzxid = 9, .pzxid = 9 };
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = "d" });
    kill_caller();
    answer_stat("create /d", &empty);
    assert_int_equal(count_events(EVENT_DIR_CREATED), 1);
}

static void test_the_acl_of_who_was_killed_is_told(void **state)
{
    (void)state;
    static const char acl[] = "ip:127.0.0.1:r";
    struct Stat changed = old;
    changed.aversion++;
    call((struct op){ .kind = OP_SETXATTR,
                      .ino = file,
                      .name = "user.zk.acl",
                      .bytes = acl,
                      .size = strlen(acl) });
    answer_acl("acl /f", &old);
    kill_caller();
    answer_stat("set acl /f", &changed);
    answer_data("data /f", &changed, "old text");
    assert_int_equal(count_events(EVENT_ATTRIB), 1);
}

/* Up to the multi, in which f becomes g. */
static void begin_rename(void)
{
    call((struct op){ .kind = OP_RENAME,
                      .ino = FUSE_ROOT_ID,
                      .name = "f",
                      .new_dir = FUSE_ROOT_ID,
                      .new_name = "g" });
    answer_data("data /f", &old, "old text");
    answer_rc("names /g", ZNONODE);
    answer_rc("data /g", ZNONODE);
    answer_rc("acl /g", ZNONODE);
    answer_data("data /f", &old, "old text");
    answer_acl("acl /f", &old);
    answer_names("names /f", &old, "");
}

static void test_the_rename_of_who_was_killed_is_left_to_the_watches(void **state)
{
    (void)state;
    begin_rename();
    kill_caller();
    answer_rc("multi /g", ZOK);
    run_notifier(
        (struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_DELETED_EVENT, .path = "/f" });
    answer_rc("data /f", ZNONODE);
    assert_int_equal(count_events(EVENT_FILE_DELETED), 1);
}

/* The kernel has to move the name, since the mount has. */
static void test_a_rename_that_is_done_does_not_fail_for_who_is_killed(void **state)
{
    (void)state;
    begin_rename();
    answer_rc("multi /g", ZOK);
    now_ms += 5000;
    signal_caller(CALLER_DIES);
    assert_int_equal(reply, 0);
    close_session();
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_a_signal_does_not_end_a_close),
        TEST(test_a_change_that_waits_for_a_server_is_called_back),
        TEST(test_a_change_that_may_have_been_done_is_not_called_back),
        TEST(test_who_is_told_that_nothing_is_changed_changes_nothing),
        TEST(test_the_save_of_who_was_killed_is_told),
        TEST(test_the_deletion_of_who_was_killed_is_told),
        TEST(test_the_directory_of_who_was_killed_is_told),
        TEST(test_the_acl_of_who_was_killed_is_told),
        TEST(test_the_rename_of_who_was_killed_is_left_to_the_watches),
        TEST(test_a_rename_that_is_done_does_not_fail_for_who_is_killed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
