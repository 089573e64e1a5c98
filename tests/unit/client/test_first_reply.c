/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "common/buf.h"
#include "common/proto/opcode.h"
#include "common/proto/records.h"
#include "common/proto/zk_err.h"
#include "client/reply_headers.h"
#include "client/first_reply.h"

static void put_session(struct buf *out)
{
    static const uint8_t passwd[16];
    struct buf body = BUF_EMPTY;
    connect_response_encode(&body, &(struct connect_response){ .timeout_ms = 10000,
                                                               .session_id = 7,
                                                               .passwd = { passwd, 16 } });
    put_int(out, (int32_t)body.len);
    buf_append(out, body.data, body.len);
    buf_fini(&body);
}

static void put_answer(struct buf *out, int32_t xid, int32_t err, int32_t more)
{
    put_int(out, 16 + more);
    reply_header_encode(out, &(struct reply_header){ .xid = xid, .err = err });
    for (int32_t i = 0; i < more; i++) {
        buf_append(out, "\xff", 1);
    }
}

/* How often it says that nobody is served; the same whatever pieces the bytes come in. */
static int count_refusals(struct buf *bytes)
{
    int count = 0;
    for (size_t piece = 1; piece <= bytes->len; piece++) {
        struct reply_headers heads = { .event = BUF_EMPTY };
        struct reply_header_fields head;
        struct first_reply f = { .is_there = false };
        int told = 0;
        for (size_t at = 0; at < bytes->len; at += piece) {
            const uint8_t *from = bytes->data + at;
            size_t len = bytes->len - at < piece ? bytes->len - at : piece;
            while (reply_headers_take(&heads, &from, &len, &head)) {
                told += first_reply_take(&f, &head);
            }
        }
        reply_headers_reset(&heads);
        assert_true(piece == 1 || told == count);
        count = told;
    }
    buf_fini(bytes);
    return count;
}

static void test_it_is_the_first_one_behind_the_session(void **state)
{
    (void)state;
    static const int32_t refused = ZK_SESSION_CLOSED_REQUIRES_AUTH;
    struct buf bytes = BUF_EMPTY;
    put_session(&bytes);
    put_answer(&bytes, 1, refused, 0);
    assert_int_equal(count_refusals(&bytes), 1);
    put_session(&bytes);
    put_answer(&bytes, XID_AUTH, 0, 0);
    put_answer(&bytes, XID_AUTH, 0, 0);
    put_answer(&bytes, XID_PING, refused, 0);
    put_answer(&bytes, 1, refused, 0);
    assert_int_equal(count_refusals(&bytes), 1);
    put_session(&bytes);
    put_answer(&bytes, 1, 0, 30);
    put_answer(&bytes, 2, refused, 0);
    assert_int_equal(count_refusals(&bytes), 0);
}

/* What no server sends ends it. */
static void test_short_frames(void **state)
{
    (void)state;
    static const int32_t lengths[] = { -1, INT32_MIN, 0, 15 };
    for (size_t i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++) {
        struct buf bytes = BUF_EMPTY;
        put_int(&bytes, lengths[i]);
        put_answer(&bytes, 1, ZK_SESSION_CLOSED_REQUIRES_AUTH, 0);
        put_answer(&bytes, 1, ZK_SESSION_CLOSED_REQUIRES_AUTH, 0);
        assert_int_equal(count_refusals(&bytes), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_is_the_first_one_behind_the_session),
        cmocka_unit_test(test_short_frames),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
