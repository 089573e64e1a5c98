/* SPDX-License-Identifier: Apache-2.0 */
/* What a based truncation stores after another client has changed the file. */
#include "tests/unit/mount_znodes.h"

static struct open_file empty_log(const char *old)
{
    znode_put("/f", old);
    return open_name("f", O_WRONLY | O_APPEND | O_TRUNC);
}

static void test_only_appended_lines_are_kept(void **state)
{
    static const struct {
        const char *old, *theirs, *mine, *stored;
    } rows[] = {
        { "a\n", "a\nb\n", "c\n", "b\nc\n" },
        { "a\n", "a\nb\n", "", "b\n" },
        { "a\n", "a\nb\nd", "c\n", "b\ndc\n" },
        { "a\n", "a\nb", "", "b" },
        { "", "b\n", "c\n", "b\nc\n" },
        { "", "b\n", "", "b\n" },
        { "a\n", "a\n", "", "" },
        { "a\n", "b\n", "c\n", "c\n" },
        { "a\n", "b\n", "", "b\n" },
        { "1", "12\n", "7", "7" },
        { "", "{2}", "{1}", "{1}" },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct open_file f = empty_log(rows[i].old);
        znode_put("/f", rows[i].theirs);
        assert_int_equal(rows[i].mine[0] ? write_text(&f, rows[i].mine) : 0, 0);
        assert_int_equal(close_file(&f), 0);
        assert_stored("/f", rows[i].stored);
    }
}

static void test_the_rest_of_a_line_follows_the_kept_lines(void **state)
{
    (void)state;
    struct open_file f = empty_log("a\n");
    znode_put("/f", "a\nb\n");
    write_text(&f, "c\nd");
    serve_timers();
    assert_stored("/f", "b\nc\n");
    znode_put("/f", "b\nc\ne\n");
    assert_int_equal(close_file(&f), 0);
    assert_stored("/f", "b\nc\ne\nd");
}

static void test_a_local_append_that_carries_the_truncation_keeps_the_lines(void **state)
{
    (void)state;
    struct open_file f = empty_log("a\n");
    znode_put("/f", "a\nb\n");
    struct open_file other = open_name("f", O_WRONLY | O_APPEND);
    write_text(&other, "c\n");
    assert_int_equal(close_file(&other), 0);
    assert_stored("/f", "b\nc\n");
    write_text(&f, "d\n");
    assert_int_equal(close_file(&f), 0);
    assert_stored("/f", "b\nc\nd\n");
}

/* Lets an fsync time out, before or after the server has applied its setData. */
static void lose_save(const struct open_file *f, bool is_applied)
{
    struct znode *z;
    call(op_on(f, OP_FSYNC));
    assert_int_equal(next_question()->kind, ZK_REQUEST_SET);
    if (is_applied) {
        assert_int_equal(znodes_apply(next_question(), &z), ZOK);
    }
    answer_request(next_question(), &(struct zkc_result){ .rc = ZOPERATIONTIMEOUT });
    serve_all();
    assert_int_not_equal(reply, 0);
}

static void test_a_save_in_doubt_is_stored_once(void **state)
{
    static const struct {
        const char *old;
        bool is_applied;
        const char *later;
    } rows[] = {
        { "", true, "c\nb\n" },
        { "a\n", true, "c\nb\n" },
        { "a\n", false, "a\nb\n" },
        { "c\nc\n", false, "c\nc\nb\n" },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct open_file f = empty_log(rows[i].old);
        write_text(&f, "c\n");
        lose_save(&f, rows[i].is_applied);
        znode_put("/f", rows[i].later);
        assert_int_equal(close_file(&f), 0);
        assert_stored("/f", rows[i].is_applied ? "c\nb\n" : "b\nc\n");
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, znodes_begin, znodes_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_appended_lines_are_kept),
        TEST(test_the_rest_of_a_line_follows_the_kept_lines),
        TEST(test_a_local_append_that_carries_the_truncation_keeps_the_lines),
        TEST(test_a_save_in_doubt_is_stored_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
