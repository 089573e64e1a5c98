/* SPDX-License-Identifier: Apache-2.0 */
/* Which close stores a file, and what direct reads return. */
#include "tests/unit/mount_calls.h"

#include "fusefs/core/file/handle.h"

enum { CHILD = THREAD + 1 };

static const struct Stat saved = { .czxid = 5,
                                   .mzxid = 9,
                                   .pzxid = 5,
                                   .version = 3,
                                   .dataLength = 3 };

static void call_as_child(enum op_kind kind, struct fuse_file_info fi, const char *bytes)
{
    fi.lock_owner = CHILD;
    call((struct op){ .kind = kind,
                      .thread = CHILD,
                      .ino = file,
                      .has_file = true,
                      .file = fi,
                      .bytes = bytes,
                      .size = bytes ? strlen(bytes) : 0 });
}

static void expect_stored(const char *text)
{
    const struct zk_request *set = next_question();
    struct Stat stat = saved;
    stat.dataLength = (int32_t)strlen(text);
    assert_non_null(set);
    assert_int_equal(set->len, stat.dataLength);
    assert_memory_equal(set->data, text, strlen(text));
    answer_stat("set /f", &stat);
    assert_int_equal(reply, 0);
    if (next_question()) {
        answer_data("data /f", &stat, text); /* sets the watch again */
    }
}

/* Returns /f, which a child has replaced with "new" and is closing. */
static struct fuse_file_info write_as_child(void)
{
    const struct fuse_file_info fi = open_file(O_WRONLY | O_TRUNC);
    call_as_child(OP_WRITE, fi, "new");
    call_as_child(OP_FLUSH, fi, NULL);
    return fi;
}

static void test_the_close_of_the_opener_stores_what_a_child_wrote(void **state)
{
    (void)state;
    const struct fuse_file_info fi = write_as_child();
    answer_acl("acl /f", &old);
    assert_int_equal(reply, 0);
    expect_silence();
    call_on(OP_FLUSH, file, fi, NULL);
    assert_int_equal(reply, NO_REPLY);
    expect_stored("new");
}

static void test_another_thread_of_the_opener_stores(void **state)
{
    (void)state;
    query_results[PROC_QUERY_IS_SAME_PROCESS] = true;
    write_as_child();
    expect_stored("new");
}

static void test_a_writer_that_cannot_be_inspected_stores(void **state)
{
    (void)state;
    query_results[PROC_QUERY_IS_SAME_PROCESS] = PROC_QUERY_UNKNOWN;
    write_as_child();
    expect_stored("new");
}

static void test_a_file_whose_child_got_an_error_is_never_stored(void **state)
{
    (void)state;
    const struct fuse_file_info fi = write_as_child();
    answer("acl /f", &(struct zkc_result){ .stat = &old, .acl = &ZOO_READ_ACL_UNSAFE });
    assert_int_equal(reply, EACCES);
    call_on(OP_FLUSH, file, fi, NULL);
    assert_int_equal(reply, EACCES);
    call_on(OP_RELEASE, file, fi, NULL);
    expect_silence();
}

static void test_the_close_of_a_child_reports_a_lost_lock(void **state)
{
    (void)state;
    const struct fuse_file_info fi = open_file(O_WRONLY | O_TRUNC);
    call_as_child(OP_WRITE, fi, "new");
    handle_set_lock_state(handle_from_fh(core, fi.fh), HANDLE_LOCK_LOST);
    call_as_child(OP_FLUSH, fi, NULL);
    assert_int_equal(reply, EIO);
}

static void test_release_does_not_repeat_a_failed_close(void **state)
{
    (void)state;
    const struct fuse_file_info fi = open_file(O_WRONLY | O_TRUNC);
    call_on(OP_WRITE, file, fi, "new");
    call_on(OP_FLUSH, file, fi, NULL);
    answer_rc("set /f", ZBADARGUMENTS);
    assert_int_equal(reply, EINVAL);
    call_on(OP_RELEASE, file, fi, NULL);
    expect_silence();
}

static void test_a_bare_o_trunc_is_stored_at_release(void **state)
{
    (void)state;
    const struct fuse_file_info fi = open_file(O_WRONLY | O_TRUNC);
    call_on(OP_FLUSH, file, fi, NULL);
    expect_silence();
    call_on(OP_RELEASE, file, fi, NULL);
    expect_stored("");
}

static void test_the_last_close_stores_a_bare_o_trunc(void **state)
{
    (void)state;
    const struct fuse_file_info fi = open_file(O_WRONLY | O_TRUNC);
    query_results[PROC_QUERY_HAS_WRITER] = false;
    call_on(OP_FLUSH, file, fi, NULL);
    assert_int_equal(reply, NO_REPLY);
    expect_stored("");
    call_on(OP_RELEASE, file, fi, NULL);
}

/* The test's clock stands still, so the write and the second open have the same time. */
static void test_a_store_in_flight_does_not_replace_a_later_o_trunc(void **state)
{
    (void)state;
    const struct fuse_file_info first = write_as_child();
    answer_acl("acl /f", &old);
    call_on(OP_RELEASE, file, first, NULL);
    const struct fuse_file_info second = open_file(O_WRONLY | O_TRUNC);
    expect_stored("new");
    query_results[PROC_QUERY_HAS_WRITER] = false;
    call_on(OP_FLUSH, file, second, NULL);
    assert_int_equal(reply, NO_REPLY);
    expect_stored("");
    call_on(OP_RELEASE, file, second, NULL);
}

static void test_a_close_that_may_be_the_last_checks_the_acl(void **state)
{
    (void)state;
    const struct fuse_file_info fi = open_file(O_WRONLY | O_TRUNC);
    query_results[PROC_QUERY_HAS_WRITER] = PROC_QUERY_UNKNOWN;
    call_on(OP_FLUSH, file, fi, NULL);
    answer("acl /f", &(struct zkc_result){ .stat = &old, .acl = &ZOO_READ_ACL_UNSAFE });
    answer_data("data /f", &old, "old");
    assert_int_equal(reply, EACCES);
    call_on(OP_RELEASE, file, fi, NULL);
}

static void test_a_truncation_after_the_close_of_the_opener_is_stored_at_release(void **state)
{
    (void)state;
    const struct fuse_file_info fi = open_file(O_WRONLY | O_TRUNC);
    call_on(OP_WRITE, file, fi, "new");
    call_on(OP_FLUSH, file, fi, NULL);
    expect_stored("new");
    call((struct op){ .kind = OP_SETATTR,
                      .thread = CHILD,
                      .ino = file,
                      .has_file = true,
                      .file = fi,
                      .flags = FUSE_SET_ATTR_SIZE,
                      .attr.st_size = 1 });
    call_on(OP_RELEASE, file, fi, NULL);
    expect_stored("n");
}

static void test_a_truncate_by_pid_0_leaves_other_descriptors_alone(void **state)
{
    (void)state;
    call((struct op){
        .kind = OP_OPEN, .thread = HIDDEN, .ino = file, .has_file = true, .file.flags = O_RDWR });
    const struct fuse_file_info fi = replied.file;
    call((struct op){
        .kind = OP_SETATTR, .thread = HIDDEN, .ino = file, .flags = FUSE_SET_ATTR_SIZE });
    expect_stored("");
    call_on(OP_RELEASE, file, fi, NULL);
    expect_silence();
}

static void test_an_unmount_stores_what_was_closed_and_not_released(void **state)
{
    (void)state;
    write_as_child();
    answer_acl("acl /f", &old);
    run_notifier((struct mount_event){ .kind = MOUNT_ON_DETACHED });
    expect_stored("new");
}

static void test_an_unmount_waits_for_a_store_after_the_last_close(void **state)
{
    (void)state;
    const struct fuse_file_info fi = write_as_child();
    answer_acl("acl /f", &old);
    call_on(OP_RELEASE, file, fi, NULL);
    run_notifier((struct mount_event){ .kind = MOUNT_ON_DETACHED });
    run_notifier((struct mount_event){ .kind = MOUNT_ON_STOP });
    assert_false(is_settled);
    expect_stored("new");
    assert_true(is_settled);
}

static void test_an_unmount_waits_for_a_store_of_appended_lines(void **state)
{
    (void)state;
    call_on(OP_WRITE, file, open_file(O_WRONLY | O_APPEND), "line\n");
    pass_time();
    run_notifier((struct mount_event){ .kind = MOUNT_ON_STOP });
    assert_false(is_settled);
    answer_data("data /f", &old, "old text");
    assert_false(is_settled);
    expect_stored("old textline\n");
    assert_true(is_settled);
}

static void test_an_unmount_stores_no_file_that_is_still_being_written(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info new = create(FUSE_ROOT_ID, "n", &ino);
    const struct fuse_file_info fi = open_file(O_WRONLY | O_TRUNC);
    call_on(OP_WRITE, ino, new, "half");
    call_on(OP_WRITE, file, fi, "half");
    call_as_child(OP_FLUSH, fi, NULL);
    run_notifier((struct mount_event){ .kind = MOUNT_ON_DETACHED });
    run_notifier((struct mount_event){ .kind = MOUNT_ON_STOP });
    expect_silence();
    assert_true(is_settled);
}

/* Returns how many bytes follow the first one. */
static size_t read_on(struct fuse_file_info fi, uint64_t lock_owner)
{
    fi.lock_owner = lock_owner;
    call((struct op){
        .kind = OP_READ, .ino = file, .has_file = true, .file = fi, .offset = 1, .size = 100 });
    assert_int_equal(reply, 0);
    return replied.number;
}

static void test_a_read_keeps_its_version_and_a_page_fill_gets_the_present_one(void **state)
{
    (void)state;
    const struct fuse_file_info fi = open_file(O_RDONLY);
    assert_true(fi.direct_io);
    call_on(OP_READ, file, fi, NULL);
    run_notifier(
        (struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHANGED_EVENT, .path = "/f" });
    answer_data("data /f", &saved, "new");
    assert_int_equal(read_on(fi, THREAD), old.dataLength - 1);
    assert_int_equal(read_on(fi, 0), saved.dataLength - 1);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_the_close_of_the_opener_stores_what_a_child_wrote),
        TEST(test_another_thread_of_the_opener_stores),
        TEST(test_a_writer_that_cannot_be_inspected_stores),
        TEST(test_a_file_whose_child_got_an_error_is_never_stored),
        TEST(test_the_close_of_a_child_reports_a_lost_lock),
        TEST(test_release_does_not_repeat_a_failed_close),
        TEST(test_a_bare_o_trunc_is_stored_at_release),
        TEST(test_a_truncation_after_the_close_of_the_opener_is_stored_at_release),
        TEST(test_the_last_close_stores_a_bare_o_trunc),
        TEST(test_a_store_in_flight_does_not_replace_a_later_o_trunc),
        TEST(test_a_close_that_may_be_the_last_checks_the_acl),
        TEST(test_a_truncate_by_pid_0_leaves_other_descriptors_alone),
        TEST(test_an_unmount_stores_what_was_closed_and_not_released),
        TEST(test_an_unmount_waits_for_a_store_after_the_last_close),
        TEST(test_an_unmount_waits_for_a_store_of_appended_lines),
        TEST(test_an_unmount_stores_no_file_that_is_still_being_written),
        TEST(test_a_read_keeps_its_version_and_a_page_fill_gets_the_present_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
