/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <time.h>

#include "server/commands/java_text.h"
#include "server/tree/acl.h"

static void expect(void (*put)(struct buf *, int64_t), int64_t wall_ms, const char *text)
{
    struct buf out = BUF_EMPTY;
    put(&out, wall_ms);
    char *got = buf_take_str(&out);
    assert_string_equal(got, text);
    free(got);
}

static void test_times(void **state)
{
    (void)state;
    expect(java_put_short_date, -1, "12/31/69, 11:59:59 PM UTC");
    expect(java_put_short_date, 0, "1/1/70, 12:00:00 AM UTC");
    expect(java_put_short_date, 1797524229999, "12/17/26, 4:17:09 PM UTC");
    expect(java_put_medium_date, 43200000, "Jan 1, 1970, 12:00:00 PM");
}

static void expect_txn(const struct txn *txn, const char *text)
{
    struct buf out = BUF_EMPTY;
    java_put_txn(&out, txn);
    char *got = buf_take_str(&out);
    assert_string_equal(got, text);
    free(got);
}

/* What the recorded logs do not hold; the others are compared with Apache's tool itself. */
static void test_txns(void **state)
{
    (void)state;
    struct txn txn = { .hdr = { .session_id = -1, .cxid = -1, .zxid = 0x100000002 } };
    txn.hdr.type = OP_DELETE_CONTAINER;
    txn.body.delete.path = slice_of_str("/a,b");
    expect_txn(&txn, "1/1/70, 12:00:00 AM UTC session 0xffffffffffffffff cxid 0xffffffffffffffff "
                     "zxid 0x100000002 deleteContainer /a,b");
    txn.hdr = (struct txn_header){ .type = OP_CLOSE_SESSION };
    txn.body.close_session.paths = VEC_NULL;
    expect_txn(&txn, "1/1/70, 12:00:00 AM UTC session 0x0 cxid 0x0 zxid 0x0 closeSession ");
}

static void add_op(struct buf *subs, int32_t type, union txn_body body)
{
    struct buf bytes = BUF_EMPTY;
    txn_body_encode(&bytes, type, &body);
    sub_txn_encode(subs, &(struct sub_txn){ type, { bytes.data, (int32_t)bytes.len } });
    buf_fini(&bytes);
}

/* The form is that of 3.10: earlier versions print the parts in their encoding. */
static void test_a_multi(void **state)
{
    (void)state;
    struct buf subs = BUF_EMPTY;
    add_op(&subs, OP_ERROR, (union txn_body){ .error = { -101 } });
    add_op(&subs, OP_CREATE,
           (union txn_body){
               .create = { slice_of_str("/a"), slice_of_str("data"), acl_open(), true, 1 } });
    add_op(&subs, OP_SET_DATA,
           (union txn_body){ .set_data = { slice_of_str("/b"), slice_of_str("new"), 4 } });
    add_op(&subs, OP_DELETE, (union txn_body){ .delete = { slice_of_str("/c") } });
    add_op(&subs, OP_CHECK, (union txn_body){ .check = { slice_of_str("/d"), 5 } });
    struct txn txn = { .hdr = { .type = OP_MULTI } };
    txn.body.multi.txns = (struct vec){ 5, { subs.data, (int32_t)subs.len } };
    expect_txn(&txn, "1/1/70, 12:00:00 AM UTC session 0x0 cxid 0x0 zxid 0x0 multi "
                     "error:-101;create:/a,data,[31,s{'world,'anyone}\n],true,1;"
                     "setData:/b,new,4;delete:/c;check:/d,5");
    buf_fini(&subs);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_times), cmocka_unit_test(test_txns),
                                        cmocka_unit_test(test_a_multi) };
    setenv("TZ", "UTC", 1);
    tzset();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
