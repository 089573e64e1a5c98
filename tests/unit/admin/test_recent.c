/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "server/admin/recent.h"

static const struct recent_sample *copy(const struct recent *r, struct buf *out, size_t *count)
{
    buf_reset(out);
    recent_copy(r, out);
    *count = out->len / sizeof(struct recent_sample);
    return (const struct recent_sample *)(const void *)out->data;
}

static void test_samples_have_what_came_since_the_last_one(void **state)
{
    (void)state;
    static struct recent r;
    struct buf out = BUF_EMPTY;
    size_t count;
    recent_init(&r, 1000);
    assert_false(recent_is_due(&r, 2999));
    assert_true(recent_is_due(&r, 3000));
    recent_note(&r, 3000, 70, &(struct recent_counters){ 10, 5, 20, 3 });
    recent_note(&r, 5500, 72, &(struct recent_counters){ 14, 6, 21, 2 });
    /* `srst` was asked in between. */
    recent_note(&r, 8000, 74, &(struct recent_counters){ 1, 1, 2, 2 });
    const struct recent_sample *all = copy(&r, &out, &count);
    assert_int_equal(count, 3);
    assert_int_equal(all[0].requests, 10);
    assert_int_equal(all[1].requests, 4);
    assert_int_equal(all[1].latency_ms_sum, 1);
    assert_int_equal(all[1].length_ms, 2500);
    assert_int_equal(all[1].connections, 2);
    assert_int_equal(all[2].requests, 1);
    buf_fini(&out);
}

static void test_the_oldest_go(void **state)
{
    (void)state;
    static struct recent r;
    struct buf out = BUF_EMPTY;
    size_t count;
    recent_init(&r, 0);
    for (int i = 0; i < RECENT_SAMPLES + 7; i++) {
        recent_note(&r, i, i, &(struct recent_counters){ .connections = 1 });
    }
    const struct recent_sample *all = copy(&r, &out, &count);
    assert_int_equal(count, RECENT_SAMPLES);
    assert_int_equal(all[0].wall_ms, 7);
    assert_int_equal(all[count - 1].wall_ms, RECENT_SAMPLES + 6);
    buf_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_samples_have_what_came_since_the_last_one),
        cmocka_unit_test(test_the_oldest_go),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
