/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "cli/event_zxids.h"
#include "common/proto/opcode.h"
#include "common/proto/records.h"

enum { CONNECTED = 3 };

static void put_frame(struct buf *out, const struct buf *body)
{
    put_int(out, (int32_t)body->len);
    buf_append(out, body->data, body->len);
}

static void put_event(struct buf *out, int64_t zxid, int32_t type, const char *path)
{
    struct buf body = BUF_EMPTY;
    put_int(&body, XID_NOTIFICATION);
    put_long(&body, zxid);
    put_int(&body, 0);
    put_int(&body, type);
    put_int(&body, CONNECTED);
    put_slice(&body, slice_of_str(path));
    put_frame(out, &body);
    buf_fini(&body);
}

static void put_answer(struct buf *out, size_t len)
{
    struct buf body = BUF_EMPTY;
    put_int(&body, 7);
    for (size_t i = 4; i < len; i++) {
        buf_append(&body, "\xff", 1);
    }
    put_frame(out, &body);
    buf_fini(&body);
}

/* Whatever pieces it comes in. */
static void test_events_among_answers(void **state)
{
    (void)state;
    struct buf bytes = BUF_EMPTY;
    put_answer(&bytes, 37);
    put_event(&bytes, 5, EVENT_NODE_CREATED, "/app/a");
    put_answer(&bytes, 16);
    put_event(&bytes, 6, EVENT_NODE_DATA_CHANGED, "/app/a");
    put_event(&bytes, 7, EVENT_NODE_DATA_CHANGED, "/app/a");
    put_answer(&bytes, 100);
    put_event(&bytes, 8, EVENT_NODE_DELETED, "/app");
    for (size_t piece = 1; piece <= bytes.len; piece++) {
        struct event_zxids z;
        assert_int_equal(event_zxids_init(&z), 0);
        for (size_t at = 0; at < bytes.len; at += piece) {
            size_t left = bytes.len - at;
            event_zxids_receive(&z, bytes.data + at, left < piece ? left : piece);
        }
        assert_int_equal(event_zxids_take(&z, EVENT_NODE_DATA_CHANGED, "/app", "/a"), 6);
        assert_int_equal(event_zxids_take(&z, EVENT_NODE_CREATED, "/app", "/a"), -1);
        assert_int_equal(event_zxids_take(&z, EVENT_NODE_DATA_CHANGED, "/app", "/a"), 7);
        assert_int_equal(event_zxids_take(&z, EVENT_NODE_DELETED, "/app", "/"), 8);
        event_zxids_fini(&z);
    }
    buf_fini(&bytes);
}

static void test_next_connection_begins_anew(void **state)
{
    (void)state;
    struct event_zxids z;
    struct buf bytes = BUF_EMPTY;
    assert_int_equal(event_zxids_init(&z), 0);
    put_event(&bytes, 5, EVENT_NODE_CREATED, "/a");
    event_zxids_receive(&z, bytes.data, bytes.len - 1);
    event_zxids_receive(&z, NULL, 0);
    event_zxids_receive(&z, bytes.data, bytes.len);
    assert_int_equal(event_zxids_take(&z, EVENT_NODE_CREATED, "", "/a"), 5);
    event_zxids_receive(&z, bytes.data, bytes.len);
    buf_fini(&bytes);
    event_zxids_fini(&z); /* with one that nobody has asked for */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_events_among_answers),
        cmocka_unit_test(test_next_connection_begins_anew),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
