/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "common/number.h"

enum { REFUSED = -77 };

static int64_t parse(const char *text, int base, int64_t min, int64_t max)
{
    int64_t value = REFUSED;
    bool is_number = number_parse(text, base, min, max, &value);
    assert_int_equal(is_number, value != REFUSED);
    return value;
}

static int64_t digits(const char *text, int base, int64_t max)
{
    int64_t value = REFUSED;
    bool is_number = number_parse_digits(text, strlen(text), base, max, &value);
    assert_int_equal(is_number, value != REFUSED);
    return value;
}

static void test_the_whole_text_must_be_a_number_in_the_range(void **state)
{
    (void)state;
    assert_int_equal(parse("-1", 10, -1, 9), -1);
    assert_int_equal(parse(" +09", 10, -1, 9), 9);
    assert_int_equal(parse("0x1F", 0, 0, 99), 31);
    const char *const bad[] = { "", " ", "-", "-2", "10", "1 ", "1x", "0x1", "1.0" };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_int_equal(parse(bad[i], 10, -1, 9), REFUSED);
    }
}

static void test_an_overflow_is_refused(void **state)
{
    (void)state;
    assert_int_equal(parse("9223372036854775808", 10, INT64_MIN, INT64_MAX), REFUSED);
    assert_int_equal(parse("-9223372036854775809", 10, INT64_MIN, INT64_MAX), REFUSED);
    assert_int_equal(parse("9223372036854775807", 10, INT64_MIN, INT64_MAX), INT64_MAX);
    assert_int_equal(digits("9223372036854775808", 10, INT64_MAX), REFUSED);
    assert_int_equal(digits("9223372036854775807", 10, INT64_MAX), INT64_MAX);
}

static void test_digits_have_no_sign_space_or_prefix(void **state)
{
    (void)state;
    assert_int_equal(digits("0ff", 16, 255), 255);
    assert_int_equal(digits("640", 8, 0777), 0640);
    assert_int_equal(digits("8", 8, 0777), REFUSED);
    assert_int_equal(digits("7", 10, 6), REFUSED);
    const char *const bad[] = { "", "+1", "-0", " 1", "1 ", "0x1", "F", "100" };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_int_equal(digits(bad[i], 16, 255), REFUSED);
    }
}

static void test_digits_end_at_their_length(void **state)
{
    int64_t value = 0;
    (void)state;
    assert_true(number_parse_digits("123", 2, 10, 99, &value));
    assert_int_equal(value, 12);
    assert_false(number_parse_digits("1", 2, 16, 99, &value));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_whole_text_must_be_a_number_in_the_range),
        cmocka_unit_test(test_an_overflow_is_refused),
        cmocka_unit_test(test_digits_have_no_sign_space_or_prefix),
        cmocka_unit_test(test_digits_end_at_their_length),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
