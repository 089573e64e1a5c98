/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/prng.h"
#include "common/summary.h"

static void expect(const struct summary *s, int64_t now_ms, const int64_t *expected)
{
    int64_t got[SUMMARY_RANKS];
    assert_true(summary_quantiles(s, now_ms, got));
    for (int i = 0; i < SUMMARY_RANKS; i++) {
        int64_t off = got[i] > expected[i] ? got[i] - expected[i] : expected[i] - got[i];
        assert_in_range(off, 0, expected[i] / 32);
    }
}

static void test_quantiles(void **state)
{
    (void)state;
    struct summary s = { 0 };
    int64_t got[SUMMARY_RANKS];
    assert_false(summary_quantiles(&s, 0, got));
    assert_int_equal(got[SUMMARY_P999], 0);
    for (int64_t i = 1; i <= 100000; i++) {
        summary_add(&s, i, 1000);
    }
    expect(&s, 1000, (const int64_t[]){ 50000, 90000, 95000, 99000, 99900 });
    assert_int_equal(s.count, 100000);
    assert_int_equal(s.sum, 5000050000);
    assert_int_equal(s.min, 1);
    assert_int_equal(s.max, 100000);
}

/* A single value is told as it is, whatever bucket it fell into; so are small ones. */
static void test_few_values(void **state)
{
    (void)state;
    struct prng rng;
    prng_init(&rng, 1);
    for (int i = 0; i < 10000; i++) {
        int64_t value = (int64_t)(prng_next(&rng) >> (1 + prng_below(&rng, 63)));
        struct summary s = { 0 };
        int64_t got[SUMMARY_RANKS];
        summary_add(&s, value, 0);
        assert_true(summary_quantiles(&s, 0, got));
        assert_int_equal(got[SUMMARY_P50], value);
        assert_int_equal(got[SUMMARY_P999], value);
    }
    struct summary s = { 0 };
    for (int i = 0; i < 32; i++) {
        summary_add(&s, i, 0);
    }
    int64_t got[SUMMARY_RANKS];
    assert_true(summary_quantiles(&s, 0, got));
    assert_int_equal(got[SUMMARY_P50], 15);
    assert_int_equal(got[SUMMARY_P90], 28);
    assert_int_equal(got[SUMMARY_P999], 31);
}

static void test_old_values_are_forgotten(void **state)
{
    (void)state;
    const int64_t begin = (int64_t)7 * SUMMARY_WINDOW_MS;
    struct summary s = { 0 };
    int64_t got[SUMMARY_RANKS];
    summary_add(&s, 20, begin);
    summary_add(&s, 10, begin + SUMMARY_WINDOW_MS);
    expect(&s, begin + SUMMARY_WINDOW_MS, (const int64_t[]){ 10, 20, 20, 20, 20 });
    expect(&s, begin + 2 * SUMMARY_WINDOW_MS, (const int64_t[]){ 10, 10, 10, 10, 10 });
    assert_false(summary_quantiles(&s, begin + 3 * SUMMARY_WINDOW_MS, got));
    summary_add(&s, 5, begin + 3 * SUMMARY_WINDOW_MS);
    expect(&s, begin + 3 * SUMMARY_WINDOW_MS, (const int64_t[]){ 5, 5, 5, 5, 5 });
    assert_int_equal(s.count, 3);
    assert_int_equal(s.max, 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_quantiles),
        cmocka_unit_test(test_few_values),
        cmocka_unit_test(test_old_values_are_forgotten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
