/* SPDX-License-Identifier: Apache-2.0 */
/* Scratch files, deferred renames and deletes, and what an unmount does with them. */
#include "fusefs/core/compat/deferred_unlink.h"
#include "fusefs/core/file/writeback_timer.h"
#include "tests/unit/mount_calls.h"

/* Returns how long after its close a scratch file is stored, if the process that wrote it has exited. */
static int64_t store_delay_ms(const char *name)
{
    uint64_t ino;
    query_results[PROC_QUERY_PROCESS] = THREAD;
    query_results[PROC_QUERY_IS_ALIVE] = false;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, name, &ino);
    call_on(OP_WRITE, ino, fi, "x");
    call_on(OP_RELEASE, ino, fi, NULL);
    int64_t delay_ms = 0;
    for (; !next_question() && delay_ms < 5000; delay_ms++) {
        if (++now_ms >= core->writeback->due_ms) {
            answer_request(list_entry(timers.prev, struct zk_request, link),
                           &(struct zkc_result){ 0 });
        }
    }
    close_session();
    return delay_ms;
}

static void test_a_backup_is_stored_soon_after_its_writer_exits(void **state)
{
    (void)state;
    assert_in_range(store_delay_ms("g~"), 0, 200);
}

static void test_a_temporary_file_waits_half_a_second_for_its_rename(void **state)
{
    (void)state;
    assert_int_equal(store_delay_ms("g.tmp"), 500);
}

/* cp and tar take a file for replaced whose inode number changes between their stat and their open. */
static void test_a_scratch_file_is_not_stored_right_behind_a_look(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "g.tmp", &ino);
    call_on(OP_WRITE, ino, fi, "x");
    call_on(OP_RELEASE, ino, fi, NULL);
    int64_t closed_ms = now_ms;
    while (!next_question()) {
        assert_in_range(now_ms - closed_ms, 0, 2000); /* however often it is looked at */
        now_ms += 50;
        look_up(FUSE_ROOT_ID, "g.tmp");
        if (now_ms >= core->writeback->due_ms) {
            answer_request(list_entry(timers.next, struct zk_request, link),
                           &(struct zkc_result){ 0 });
        }
    }
    assert_string_equal(text_of(next_question()), "acl /g"); /* which its create is to get */
    assert_true(now_ms - closed_ms > 1000);
    close_session();
}

/* mv has renamed /f to /f~, and ended. The mount looks at /f before it does the same. */
static void rename_to_backup(void)
{
    call((struct op){ .kind = OP_RENAME,
                      .ino = FUSE_ROOT_ID,
                      .name = "f",
                      .new_dir = FUSE_ROOT_ID,
                      .new_name = "f~" });
    answer_data("data /f", &old, "old text");
    answer_rc("names /f~", ZNONODE);
    answer_rc("data /f~", ZNONODE);
    answer_rc("acl /f~", ZNONODE);
    answer_acl("acl /f", &old);
    answer_acl("acl /", &(struct Stat){ 0 });
    assert_int_equal(reply, 0);
    now_ms += 5000;
    pass_time();
}

static void test_an_acl_that_is_set_while_the_rename_is_sent_follows_it(void **state)
{
    (void)state;
    static const char acl[] = "ip:127.0.0.1:r";
    rename_to_backup();
    answer_stat("stat /f", &old);
    call((struct op){ .kind = OP_SETXATTR,
                      .ino = file,
                      .name = "user.zk.acl",
                      .bytes = acl,
                      .size = strlen(acl) });
    assert_int_equal(reply, 0);
    answer_rc("multi /f~", ZOK);
    answer_acl("acl /f~", &made);
    assert_string_equal(text_of(next_question()), "set acl /f~");
    assert_string_equal(next_question()->acl->data[0].id.id, "127.0.0.1");
    close_session();
}

static void test_a_put_off_rename_spares_a_znode_that_was_made_anew(void **state)
{
    (void)state;
    struct Stat other = old;
    other.czxid = other.mzxid = 20;
    rename_to_backup();
    answer_stat("stat /f", &other);
    assert_true(list_is_empty(&core->unlinks->all));
    list_for_each (l, &questions) {
        assert_int_not_equal(list_entry(l, struct zk_request, link)->kind, ZK_REQUEST_MULTI);
    }
    close_session();
}

/* install has deleted /f, and is expected to make it again. */
static void defer_unlink(void)
{
    static const struct zoo_op_result would_do[] = { { .err = ZOK },
                                                     { .err = ZOK },
                                                     { .err = ZNONODE } };
    query_results[PROC_QUERY_REPLACER] = now_ms;
    query_results[PROC_QUERY_IS_ALIVE] = true;
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" });
    answer_acl("acl /f", &old);
    answer("multi /f", &(struct zkc_result){ .rc = ZNONODE, .results = would_do });
    assert_int_equal(reply, 0);
    pass_time();
    expect_silence();
}

static void test_umount_waits_for_what_is_put_off(void **state)
{
    (void)state;
    defer_unlink();
    call((struct op){ .kind = OP_STATFS, .ino = FUSE_ROOT_ID });
    assert_int_equal(reply, 0); /* df does not */

    query_results[PROC_QUERY_IS_UMOUNT] = true;
    call((struct op){ .kind = OP_STATFS, .ino = FUSE_ROOT_ID });
    answer_stat("stat /f", &old);
    assert_int_equal(reply, NO_REPLY);
    answer_rc("multi /f", ZOK);
    assert_int_equal(reply, 0);
}

static void test_umount_does_not_wait_for_a_server(void **state)
{
    (void)state;
    defer_unlink();
    set_connected(false);
    query_results[PROC_QUERY_IS_UMOUNT] = true;
    call((struct op){ .kind = OP_STATFS, .ino = FUSE_ROOT_ID });
    assert_int_equal(reply, 0);
}

static void test_a_mount_that_stops_is_settled_when_all_is_stored(void **state)
{
    (void)state;
    defer_unlink();
    run_notifier((struct mount_event){ .kind = MOUNT_ON_STOP });
    answer_stat("stat /f", &old);
    assert_false(is_settled);
    answer_rc("multi /f", ZOK);
    assert_true(is_settled);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_a_backup_is_stored_soon_after_its_writer_exits),
        TEST(test_a_temporary_file_waits_half_a_second_for_its_rename),
        TEST(test_a_scratch_file_is_not_stored_right_behind_a_look),
        TEST(test_an_acl_that_is_set_while_the_rename_is_sent_follows_it),
        TEST(test_a_put_off_rename_spares_a_znode_that_was_made_anew),
        TEST(test_umount_waits_for_what_is_put_off),
        TEST(test_umount_does_not_wait_for_a_server),
        TEST(test_a_mount_that_stops_is_settled_when_all_is_stored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
