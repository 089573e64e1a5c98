/* SPDX-License-Identifier: Apache-2.0 */
/* Appends whose reply is lost, with and without a receipt. */
#include "common/proto/pin_path.h"
#include "tests/unit/mount_znodes.h"

enum { APPEND = O_WRONLY | O_CREAT | O_APPEND };

#define RECEIPT PIN_ROOT "/.zklock.receipt-1-1"

static int begin_with_receipts(void **state)
{
    uses_receipts = true;
    int rc = znodes_begin(state);
    options.max_data = 4 * ZNODE_BYTES_MAX;
    return rc;
}

static int begin_without_receipts(void **state)
{
    uses_receipts = false;
    return znodes_begin(state);
}

static bool writes_log(const struct zk_request *a)
{
    const char *path = a->steps ? a->steps[0].path : a->path;
    return a->is_change && strcmp(path, "/log") == 0;
}

/* Appends the text, begins to store it, and returns the request that would do that. */
static struct zk_request *send_text(struct open_file *f, const char *text)
{
    write_text(f, text);
    call(op_on(f, OP_FSYNC));
    while (!writes_log(next_question())) {
        serve_one();
    }
    return next_question();
}

static void apply(const struct zk_request *a)
{
    struct znode *z;
    assert_int_equal(znodes_apply(a, &z), ZOK);
}

static void fail_next(int rc)
{
    answer_request(next_question(), &(struct zkc_result){ .rc = rc, .value_len = -1 });
}

enum outage { SHORT, LONG, TAKEOVER, OUTAGE_COUNT };

/* Appends "x\n" to a log that has `before`, or does not exist. Another client stores each value of
 * `others` before the mount is back. */
static void play(const char *before, bool is_applied, enum outage outage, const char *const *others)
{
    if (before) {
        znode_put("/log", before);
    }
    struct open_file f = open_name("log", APPEND);
    struct zk_request *write = send_text(&f, "x\n");
    if (is_applied) {
        apply(write);
    }
    for (; *others; others++) {
        znode_put("/log", *others);
    }
    if (outage == TAKEOVER) {
        replace_daemon();
    } else {
        fail_next(ZCONNECTIONLOSS);
    }
    while (outage == LONG && reply == NO_REPLY) {
        fail_next(ZOPERATIONTIMEOUT);
    }
    serve_all();
    assert_true(outage != SHORT || reply == 0);
    assert_int_equal(close_file(&f), 0);
}

struct story {
    const char *before;
    bool is_applied;
    const char *others[3];
    const char *after;
};

static void play_all(void **state, const struct story *stories, size_t count)
{
    for (size_t i = 0; i < count * OUTAGE_COUNT; i++) {
        const struct story *s = &stories[i / OUTAGE_COUNT];
        znodes_end(state);
        (uses_receipts ? begin_with_receipts : begin_without_receipts)(state);
        play(s->before, s->is_applied, (enum outage)(i % OUTAGE_COUNT), s->others);
        assert_stored("/log", s->after);
    }
}

static void test_bytes_decide_for_a_unique_line(void **state)
{
    static const struct story stories[] = {
        { "1\n", true, { NULL }, "1\nx\n" },
        { "1\n", false, { NULL }, "1\nx\n" },
        { "1\n", true, { "1\nx\na\n" }, "1\nx\na\n" },
        { "1\n", false, { "1\na\n", "1\na\nb\n" }, "1\na\nb\nx\n" },
        { "1\n", false, { "", "a\n" }, "a\nx\n" },
        { "1\n", false, { "1\nx\nbye\n" }, "1\nx\nbye\nx\n" },
        { "1\n2\n", true, { "2\nx\n", "2\nx\na\n" }, "2\nx\na\n" },
        { "1\n2\n", true, { "x\n" }, "x\n" },
        { "x\n1\n", false, { "x\n1\na\n", "x\n1\na\nb\n" }, "x\n1\na\nb\nx\n" },
        { NULL, true, { "x\na\n" }, "x\na\n" },
        { NULL, false, { "x\nbye\n" }, "x\nbye\nx\n" },
    };
    play_all(state, stories, sizeof(stories) / sizeof(stories[0]));
}

static void test_receipt_decides_for_an_identical_line(void **state)
{
    static const struct story stories[] = {
        { "1\n", false, { "1\nx\n" }, "1\nx\nx\n" },
        { "1\n", true, { NULL }, "1\nx\n" },
        { "1\n", true, { "1\nx\nx\n" }, "1\nx\nx\n" },
        { "1\n", true, { "" }, "" },
        { "1\n", true, { "rewritten\n" }, "rewritten\n" },
        { NULL, false, { "x\n" }, "x\nx\n" },
        { NULL, true, { "x\nx\n" }, "x\nx\n" },
    };
    play_all(state, stories, sizeof(stories) / sizeof(stories[0]));
}

static void test_successor_does_not_repeat_a_token(void **state)
{
    (void)state;
    play("", true, SHORT, (const char *[]){ NULL });
    replace_daemon();
    play(NULL, false, SHORT, (const char *[]){ "x\nx\n", NULL });
    assert_stored("/log", "x\nx\nx\n");
    assert_null(znode_find(PIN_ROOT "/.zklock.receipt-1-2"));
}

static void test_token_is_not_repeated_after_a_daemon_that_keeps_no_counter(void **state)
{
    (void)state;
    play("", true, SHORT, (const char *[]){ NULL });
    core->receipts->last_token = 0;
    now_ms++;
    play(NULL, false, SHORT, (const char *[]){ "x\ny\n", NULL });
    assert_stored("/log", "x\ny\nx\n");
}

static void test_attempt_that_arrives_after_its_receipt_was_read_counts_once(void **state)
{
    (void)state;
    znode_put("/log", "1\n");
    struct open_file f = open_name("log", APPEND);
    char *text = xstrdup(send_text(&f, "x\n")->steps[1].data);
    fail_next(ZCONNECTIONLOSS);
    assert_string_equal(text_of(next_question()), "data " RECEIPT);
    serve_one();
    znode_put("/log", "1\nx\n");
    znode_put(RECEIPT, text);
    assert_int_equal(close_file(&f), 0);
    assert_stored("/log", "1\nx\n");
    free(text);
}

static void test_line_in_a_log_that_was_deleted_counts_as_stored(void **state)
{
    (void)state;
    znode_put("/log", "1\n");
    struct open_file f = open_name("log", APPEND);
    apply(send_text(&f, "x\n"));
    znode_find("/log")->path[0] = '\0';
    fail_next(ZCONNECTIONLOSS);
    serve_all();
    assert_int_equal(reply, 0);
    close_file(&f);
    assert_int_equal(warnings, 0);
}

static void test_append_without_room_for_a_receipt_is_a_plain_write(void **state)
{
    (void)state;
    options.max_data = 64;
    znode_put("/log", "1\n");
    struct open_file f = open_name("log", APPEND);
    assert_int_equal(send_text(&f, "x\n")->kind, ZK_REQUEST_SET);
    assert_int_equal(close_file(&f), 0);
}

static void test_append_that_breaks_every_connection_ends(void **state)
{
    (void)state;
    znode_put("/log", "1\n");
    struct open_file f = open_name("log", APPEND);
    send_text(&f, "x\n");
    for (int left = 200; reply == NO_REPLY; left--) {
        assert_true(left > 0);
        if (writes_log(next_question())) {
            znode_put("/log", "a\n");
            znode_put("/log", "b\n");
            fail_next(ZCONNECTIONLOSS);
        } else {
            serve_one();
        }
    }
    assert_int_equal(reply, EIO);
    close_file(&f);
}

#define WITH(test)    cmocka_unit_test_setup_teardown(test, begin_with_receipts, znodes_end)
#define WITHOUT(test) cmocka_unit_test_setup_teardown(test, begin_without_receipts, znodes_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITHOUT(test_bytes_decide_for_a_unique_line),
        WITH(test_bytes_decide_for_a_unique_line),
        WITH(test_receipt_decides_for_an_identical_line),
        WITH(test_successor_does_not_repeat_a_token),
        WITH(test_token_is_not_repeated_after_a_daemon_that_keeps_no_counter),
        WITH(test_attempt_that_arrives_after_its_receipt_was_read_counts_once),
        WITH(test_line_in_a_log_that_was_deleted_counts_as_stored),
        WITH(test_append_without_room_for_a_receipt_is_a_plain_write),
        WITHOUT(test_append_that_breaks_every_connection_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
