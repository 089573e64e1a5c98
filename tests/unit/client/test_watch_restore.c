/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <zookeeper/zookeeper.h>

#include "client/base/watch_restore.h"
#include "common/proto/records.h"

/* Two paths of two bytes fit. */
static const struct watch_restore_limits limits = { .packet_bytes = 44, .window = 2 };
static char *data[] = { (char *)"/a", (char *)"/b", (char *)"/c" };
static char *exist[] = { (char *)"/d", (char *)"/longer-than-a-packet" };
static char *child[] = { (char *)"/e" };

static void begin(struct watch_restore *r)
{
    struct SetWatches watches = { 77, { 3, data }, { 2, exist }, { 1, child } };
    watch_restore_init(r, &limits);
    watch_restore_begin(r, &watches);
    assert_int_equal(watches.dataWatches.count, 2);
    assert_int_equal(watches.existWatches.count + watches.childWatches.count, 0);
}

static void describe(struct buf *out, char kind, struct vec paths)
{
    struct wire w;
    wire_init_vec(&w, paths);
    for (int32_t i = 0; i < paths.count; i++) {
        struct slice path = wire_slice(&w);
        buf_printf(out, "%c%.*s ", kind, (int)slice_size(path), (const char *)path.data);
    }
}

static void expect_sent(struct watch_restore *r, const char *expected)
{
    const struct buf *frame = watch_restore_peek(r);
    assert_non_null(frame);
    struct wire w;
    struct request_header header;
    struct set_watches request = { .relative_zxid = 0 };
    wire_init(&w, buf_head(frame), buf_readable(frame));
    assert_int_equal(wire_int(&w), buf_readable(frame) - 4);
    assert_true(request_header_decode(&w, &header) && set_watches_decode(&w, &request));
    assert_int_equal(request.relative_zxid, 77);
    struct buf text = BUF_EMPTY;
    describe(&text, 'D', request.data);
    describe(&text, 'E', request.exist);
    describe(&text, 'C', request.child);
    buf_append(&text, "", 1);
    assert_string_equal(buf_head(&text), expected);
    buf_fini(&text);
    watch_restore_note_sent(r);
}

static void test_each_watch_is_sent_once_within_the_limits(void **state)
{
    (void)state;
    struct watch_restore r;
    begin(&r);
    expect_sent(&r, "D/c E/d ");
    assert_null(watch_restore_peek(&r));
    assert_true(watch_restore_on_reply(&r, ZOK));
    expect_sent(&r, "E/longer-than-a-packet ");
    assert_true(watch_restore_on_reply(&r, ZOK));
    expect_sent(&r, "C/e ");
    assert_true(watch_restore_on_reply(&r, ZOK));
    assert_null(watch_restore_peek(&r));
    assert_false(watch_restore_is_done(&r));
    assert_true(watch_restore_on_reply(&r, ZOK));
    assert_true(watch_restore_is_done(&r));
}

static void test_throttled_request_is_repeated_in_a_smaller_window(void **state)
{
    (void)state;
    struct watch_restore r;
    begin(&r);
    expect_sent(&r, "D/c E/d ");
    assert_true(watch_restore_on_reply(&r, ZTHROTTLEDOP));
    assert_null(watch_restore_peek(&r));
    assert_true(watch_restore_on_reply(&r, ZOK));
    expect_sent(&r, "E/longer-than-a-packet ");
    expect_sent(&r, "C/e ");
    assert_true(watch_restore_on_reply(&r, ZOK));
    assert_true(watch_restore_on_reply(&r, ZOK));
    assert_false(watch_restore_is_done(&r));
    expect_sent(&r, "D/a D/b ");
    assert_true(watch_restore_on_reply(&r, ZOK));
    assert_true(watch_restore_is_done(&r));
}

static void test_rejected_request_leaves_the_restore_unfinished(void **state)
{
    (void)state;
    struct watch_restore r;
    begin(&r);
    assert_false(watch_restore_on_reply(&r, ZBADARGUMENTS));
    assert_false(watch_restore_on_reply(&r, ZOK)); /* nothing is in flight */
    assert_false(watch_restore_is_done(&r));
    watch_restore_reset(&r);
    assert_true(watch_restore_is_done(&r));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_watch_is_sent_once_within_the_limits),
        cmocka_unit_test(test_throttled_request_is_repeated_in_a_smaller_window),
        cmocka_unit_test(test_rejected_request_leaves_the_restore_unfinished),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
