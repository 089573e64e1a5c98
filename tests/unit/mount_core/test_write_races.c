/* SPDX-License-Identifier: Apache-2.0 */
/* Unstored bytes beside other writers and other clients, and after lost replies. */
#include "tests/unit/mount_znodes.h"

enum { APPEND = O_WRONLY | O_CREAT | O_APPEND, REPLACE = O_WRONLY | O_CREAT | O_TRUNC };

/* Serves requests until the oldest is of this kind, and returns that. */
static struct zk_request *serve_until(enum zk_request_kind kind)
{
    for (struct zk_request *a; (a = next_question()) != NULL; serve_one()) {
        if (a->kind == kind) {
            return a;
        }
    }
    fail_msg("no request of kind %d is sent", kind);
    abort();
}

static void fail_request(struct zk_request *a, int rc)
{
    answer_request(a, &(struct zkc_result){ .rc = rc, .value_len = -1 });
}

static void call_write(const struct open_file *f, const char *bytes, size_t len)
{
    struct op op = op_on(f, OP_WRITE);
    op.bytes = bytes;
    op.size = len;
    call(op);
}

static int rename_name(const char *from, const char *to)
{
    return perform((struct op){ .kind = OP_RENAME,
                                .ino = FUSE_ROOT_ID,
                                .name = from,
                                .new_dir = FUSE_ROOT_ID,
                                .new_name = to });
}

/* ---- creates ----------------------------------------------------------------------------------------------------------- */

static void test_released_new_file_builds_on_the_znode_of_a_faster_client(void **state)
{
    static const struct {
        int flags;
        const char *stored;
    } cases[] = { { APPEND, "theirs\nOURS" },
                  { O_WRONLY | O_CREAT, "OURSrs\n" },
                  { REPLACE, "OURS" } };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        znodes_end(state);
        znodes_begin(state);
        struct open_file f = open_name("f", cases[i].flags);
        write_text(&f, "OURS");
        znode_put("/f", "theirs\n");
        perform(op_on(&f, OP_RELEASE));
        assert_stored("/f", cases[i].stored);
    }
}

static void test_znode_of_a_file_that_ends_during_its_create_is_deleted(void **state)
{
    (void)state;
    struct open_file f = open_name("f", REPLACE);
    write_text(&f, "bytes");
    call(op_on(&f, OP_FSYNC));
    serve_until(ZK_REQUEST_CREATE);
    cache_learn_gone(&core->cache, inode_find(&core->cache.table, f.ino));
    serve_one();
    assert_stored("/f", "bytes");
    serve_all();
    assert_null(znode_find("/f"));
}

/* Returns an appender of a scratch file with one line, whose create is in flight. */
static struct open_file begin_scratch_create(void)
{
    struct open_file f = open_name("f~", APPEND | O_EXCL);
    write_text(&f, "one\n");
    now_ms += 60000;
    pass_time();
    serve_until(ZK_REQUEST_CREATE);
    return f;
}

static void test_line_that_is_appended_during_a_scratch_files_create_is_stored_once(void **state)
{
    (void)state;
    const struct open_file f = begin_scratch_create();
    call_write(&f, "two\n", 4);
    serve_all();
    serve_timers();
    assert_stored("/f~", "one\ntwo\n");
}

static void test_write_that_fails_during_a_scratch_files_create_stores_no_part(void **state)
{
    (void)state;
    static const char too_much[ZNODE_BYTES_MAX];
    const struct open_file f = begin_scratch_create();
    call_write(&f, "part", 4);
    call_write(&f, too_much, sizeof(too_much));
    serve_all();
    assert_int_equal(close_file(&f), EFBIG);
    serve_timers();
    assert_stored("/f~", "one\n");
}

/* ---- failed writes ----------------------------------------------------------------------------------------------------- */

static void test_new_file_has_no_znode_after_a_failed_write(void **state)
{
    (void)state;
    static const int flags[] = { REPLACE, APPEND };
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        struct open_file f = open_name("f", flags[i]);
        write_text(&f, "part\n");
        assert_int_equal(write_too_much(&f), EFBIG);
        serve_timers();
        assert_int_equal(close_file(&f), EFBIG);
        serve_timers();
        assert_null(znode_find("/f"));
        assert_int_equal(core->cache.table.memfile_count, 0);
    }
}

static void test_scratch_file_is_not_renamed_after_a_failed_append(void **state)
{
    (void)state;
    struct open_file f = open_name("f~", APPEND | O_EXCL);
    write_text(&f, "part");
    write_too_much(&f);
    assert_int_equal(close_file(&f), EFBIG);
    assert_int_equal(rename_name("f~", "f"), EFBIG);
}

static void test_append_does_not_mend_the_hole_of_another_writer(void **state)
{
    (void)state;
    struct open_file f = open_name("f.tmp", REPLACE);
    write_text(&f, "part");
    write_too_much(&f);
    close_file(&f);
    f = open_name("f.tmp", APPEND);
    write_too_much(&f);
    write_text(&f, "end\n");
    close_file(&f);
    serve_timers();
    assert_null(znode_find("/f.tmp"));
    assert_int_equal(rename_name("f.tmp", "f"), EFBIG);
}

static void test_scratch_file_that_starts_over_is_stored(void **state)
{
    (void)state;
    struct open_file f = open_name("f.tmp", REPLACE);
    write_too_much(&f);
    close_file(&f);
    serve_timers();
    f = open_name("f.tmp", REPLACE);
    write_text(&f, "whole");
    assert_int_equal(close_file(&f), 0);
    serve_timers();
    assert_stored("/f.tmp", "whole");
}

/* ---- other calls on this host ------------------------------------------------------------------------------------------ */

static void test_store_succeeds_if_the_file_is_unlinked_here_meanwhile(void **state)
{
    (void)state;
    znode_put("/f", "old");
    struct open_file f = open_name("f", REPLACE);
    write_text(&f, "new");
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" });
    serve_until(ZK_REQUEST_DELETE);
    call(op_on(&f, OP_FSYNC));
    serve_all();
    assert_null(znode_find("/f"));
    assert_int_equal(replied.kind, ACTION_REPLY_ERR);
    assert_int_equal(reply, 0);
}

static void test_second_writer_builds_on_the_unstored_bytes_of_the_creator(void **state)
{
    (void)state;
    struct open_file creator = open_name("f", O_WRONLY | O_CREAT | O_EXCL);
    write_text(&creator, "first");
    struct open_file second = open_name("f", O_WRONLY);
    write_text(&second, "F");
    assert_int_equal(close_file(&second), 0);
    assert_stored("/f", "First");
}

static void test_close_of_an_unlinked_scratch_file_succeeds_after_a_failed_write(void **state)
{
    (void)state;
    struct open_file f = open_name("f.tmp", REPLACE);
    write_too_much(&f);
    perform((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f.tmp" });
    assert_int_equal(close_file(&f), 0);
}

/* An edit in place and a local append are both stored, if the edit keeps the file's length. */
static void test_edit_keeps_what_this_host_has_appended_and_nothing_else(void **state)
{
    static const struct {
        const char *edit;
        int flags; /* of the other writer */
        const char *written;
        const char *stored;
        int err;
    } cases[] = { { "2", APPEND, "0", "20", 0 },
                  { "2", REPLACE, "10", "10", ESTALE },
                  { "22", APPEND, "0", "10", ESTALE } };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        znodes_end(state);
        znodes_begin(state);
        znode_put("/f", "1");
        struct open_file editor = open_name("f", O_RDWR);
        write_text(&editor, cases[i].edit);
        struct open_file other = open_name("f", cases[i].flags);
        write_text(&other, cases[i].written);
        assert_int_equal(close_file(&other), 0);
        assert_int_equal(close_file(&editor), cases[i].err);
        assert_stored("/f", cases[i].stored);
    }
}

/* ---- appends of unknown outcome ---------------------------------------------------------------------------------------- */

/* Loses the reply to the next setData, and that to the read which follows. */
static void lose_append(const struct open_file *f, bool is_applied)
{
    struct znode *z;
    call(op_on(f, OP_FSYNC));
    struct zk_request *set = serve_until(ZK_REQUEST_SET);
    if (is_applied) {
        assert_int_equal(znodes_apply(set, &z), ZOK);
    }
    fail_request(set, ZCONNECTIONLOSS);
    fail_request(serve_until(ZK_REQUEST_GET), ZOPERATIONTIMEOUT);
    serve_all();
    assert_int_equal(reply, EIO);
}

static struct open_file open_log(void)
{
    znode_put("/log", "1\n");
    struct open_file f = open_name("log", APPEND);
    write_text(&f, "2\n");
    return f;
}

static void test_applied_append_is_not_sent_again(void **state)
{
    (void)state;
    const struct open_file f = open_log();
    lose_append(&f, true);
    replace_daemon();
    assert_int_equal(close_file(&f), 0);
    assert_stored("/log", "1\n2\n");
    assert_int_equal(znode_find("/log")->stat.version, 1);
}

static void test_append_that_is_applied_late_is_found_after_two_outages(void **state)
{
    (void)state;
    struct open_file f = open_log();
    lose_append(&f, false);
    write_text(&f, "3\n");
    lose_append(&f, false);
    znode_put("/log", "1\n2\n");
    znode_put("/log", "1\n2\nother\n");
    assert_int_equal(close_file(&f), 0);
    assert_stored("/log", "1\n2\nother\n3\n");
}

static void test_doubt_outlasts_a_conflict(void **state)
{
    (void)state;
    const struct open_file f = open_log();
    lose_append(&f, false);
    call(op_on(&f, OP_FSYNC));
    serve_until(ZK_REQUEST_SET);
    znode_put("/log", "1\n2\n");
    serve_all();
    assert_int_equal(reply, 0);
    assert_stored("/log", "1\n2\n");
}

static void test_append_in_doubt_is_repeated_in_a_log_that_was_emptied(void **state)
{
    (void)state;
    const struct open_file f = open_log();
    lose_append(&f, true);
    znode_put("/log", "");
    assert_int_equal(close_file(&f), 0);
    assert_stored("/log", "2\n");
}

static void test_log_continues_if_a_successor_cannot_read_an_append_back(void **state)
{
    (void)state;
    struct znode *z;
    struct open_file f = open_log();
    call(op_on(&f, OP_FSYNC));
    znodes_apply(serve_until(ZK_REQUEST_SET), &z);
    replace_daemon();
    fail_request(serve_until(ZK_REQUEST_GET), ZOPERATIONTIMEOUT);
    assert_int_equal(write_text(&f, "3\n"), 0);
    assert_int_equal(close_file(&f), 0);
    assert_stored("/log", "1\n2\n3\n");
}

/* Lets the close of a new log time out. */
static struct open_file lose_new_log(bool is_applied)
{
    struct znode *z;
    struct open_file f = open_name("log", APPEND);
    write_text(&f, "1\n");
    call(op_on(&f, OP_FLUSH));
    struct zk_request *create = serve_until(ZK_REQUEST_CREATE);
    if (is_applied) {
        assert_int_equal(znodes_apply(create, &z), ZOK);
    }
    fail_request(create, ZOPERATIONTIMEOUT);
    assert_int_equal(reply, ETIMEDOUT);
    return f;
}

static void test_new_log_outlasts_an_outage(void **state)
{
    for (int i = 0; i < 4; i++) {
        znodes_end(state);
        znodes_begin(state);
        struct open_file f = lose_new_log(i & 1);
        if (i & 2) {
            replace_daemon();
            set_connected(true);
        }
        assert_int_equal(write_text(&f, "2\n"), 0);
        serve_timers();
        serve_timers();
        assert_stored("/log", "1\n2\n");
        assert_int_equal(close_file(&f), 0);
        assert_int_equal(warnings, 0);
    }
}

static void test_new_log_is_discarded_after_its_last_close_has_failed(void **state)
{
    (void)state;
    const struct open_file f = lose_new_log(false);
    perform(op_on(&f, OP_RELEASE));
    serve_timers();
    assert_null(znode_find("/log"));
    assert_int_equal(warnings, 1);
}

static void test_call_that_needs_a_new_log_fails_with_its_create(void **state)
{
    (void)state;
    lose_new_log(false);
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "log" });
    fail_request(serve_until(ZK_REQUEST_MULTI), ZKC_OFFLINE);
    assert_int_equal(reply, EHOSTDOWN);
    expect_silence();
}

static void test_lines_that_a_failed_close_leaves_are_logged_once(void **state)
{
    (void)state;
    const struct open_file f = open_log();
    call(op_on(&f, OP_FLUSH));
    fail_request(serve_until(ZK_REQUEST_SET), ZNOAUTH);
    serve_all();
    assert_int_equal(warnings, 0);
    perform(op_on(&f, OP_RELEASE));
    assert_int_equal(warnings, 1);
}

static void test_log_that_its_writer_has_emptied_is_still_a_log(void **state)
{
    for (int by_open = 0; by_open < 2; by_open++) {
        znodes_end(state);
        znodes_begin(state);
        znode_put("/log", "old\n");
        struct open_file f = open_name("log", by_open ? APPEND | O_TRUNC : APPEND);
        assert_int_equal(by_open ? 0 : truncate_file(&f, 0), 0);
        write_text(&f, "1\n2");
        serve_timers();
        assert_stored("/log", "1\n");
        znode_put("/log", "1\nother\n");
        write_text(&f, "\n");
        assert_int_equal(close_file(&f), 0);
        assert_stored("/log", "1\nother\n2\n");
    }
}

static void test_close_of_a_killed_appender_stores_its_lines(void **state)
{
    (void)state;
    const struct open_file f = open_log();
    call(op_on(&f, OP_FLUSH));
    const struct request *r = list_entry(core->requests.waiting.next, struct request, link);
    query_results[PROC_QUERY_SIGNALS] = CALLER_DIES;
    run_notifier((struct mount_event){ .kind = MOUNT_ON_SIGNAL, .id = r->id });
    pass_time();
    perform(op_on(&f, OP_RELEASE));
    assert_stored("/log", "1\n2\n");
}

static void test_new_log_that_its_writer_has_emptied_keeps_the_lines_of_others(void **state)
{
    (void)state;
    struct open_file f = open_name("log", APPEND);
    write_text(&f, "0\n");
    assert_int_equal(truncate_file(&f, 0), 0);
    znode_put("/log", "other\n");
    write_text(&f, "1\n");
    assert_int_equal(close_file(&f), 0);
    assert_stored("/log", "other\n1\n");
}

static void test_stop_stores_lines_that_are_not_due_yet(void **state)
{
    (void)state;
    open_log();
    run_notifier((struct mount_event){ .kind = MOUNT_ON_STOP });
    assert_false(is_settled);
    serve_all();
    assert_true(is_settled);
    assert_stored("/log", "1\n2\n");
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, znodes_begin, znodes_end)
    const struct CMUnitTest tests[] = {
        TEST(test_released_new_file_builds_on_the_znode_of_a_faster_client),
        TEST(test_znode_of_a_file_that_ends_during_its_create_is_deleted),
        TEST(test_line_that_is_appended_during_a_scratch_files_create_is_stored_once),
        TEST(test_write_that_fails_during_a_scratch_files_create_stores_no_part),
        TEST(test_new_file_has_no_znode_after_a_failed_write),
        TEST(test_scratch_file_is_not_renamed_after_a_failed_append),
        TEST(test_append_does_not_mend_the_hole_of_another_writer),
        TEST(test_scratch_file_that_starts_over_is_stored),
        TEST(test_store_succeeds_if_the_file_is_unlinked_here_meanwhile),
        TEST(test_second_writer_builds_on_the_unstored_bytes_of_the_creator),
        TEST(test_close_of_an_unlinked_scratch_file_succeeds_after_a_failed_write),
        TEST(test_edit_keeps_what_this_host_has_appended_and_nothing_else),
        TEST(test_applied_append_is_not_sent_again),
        TEST(test_append_that_is_applied_late_is_found_after_two_outages),
        TEST(test_doubt_outlasts_a_conflict),
        TEST(test_append_in_doubt_is_repeated_in_a_log_that_was_emptied),
        TEST(test_log_continues_if_a_successor_cannot_read_an_append_back),
        TEST(test_new_log_outlasts_an_outage),
        TEST(test_new_log_is_discarded_after_its_last_close_has_failed),
        TEST(test_call_that_needs_a_new_log_fails_with_its_create),
        TEST(test_lines_that_a_failed_close_leaves_are_logged_once),
        TEST(test_log_that_its_writer_has_emptied_is_still_a_log),
        TEST(test_new_log_that_its_writer_has_emptied_keeps_the_lines_of_others),
        TEST(test_close_of_a_killed_appender_stores_its_lines),
        TEST(test_stop_stores_lines_that_are_not_due_yet),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
