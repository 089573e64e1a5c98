/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "fusefs/core/base/value.h"
#include "tests/lib/alloc_fault.h"

static void test_bytes_stay_while_somebody_holds_them(void **state)
{
    (void)state;
    struct value *v = value_new("ab", 2, 7, 3);
    struct value *mine = value_ref(v);
    value_unref(v);
    assert_int_equal(mine->len, 2);
    assert_int_equal(mine->mzxid, 7);
    assert_int_equal(mine->version, 3);
    assert_memory_equal(mine->bytes, "ab", 2);
    value_unref(mine);
    value_unref(NULL);
}

static void test_prefix(void **state)
{
    (void)state;
    static const struct {
        const char *bytes;
        const char *longer;
        bool is_prefix;
    } cases[] = {
        { "", "", true },      { "", "ab", true },   { "ab", "ab", true },
        { "ab", "abc", true }, { "ab", "a", false }, { "ab", "acb", false },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct value *v = value_new(cases[i].bytes, strlen(cases[i].bytes), 1, 0);
        struct value *longer = value_new(cases[i].longer, strlen(cases[i].longer), 2, 1);
        assert_int_equal(value_is_prefix(v, longer), cases[i].is_prefix);
        value_unref(v);
        value_unref(longer);
    }
}

static void test_without_memory_there_is_none(void **state)
{
    (void)state;
    alloc_fault_set(1);
    assert_null(value_new("ab", 2, 7, 3));
    alloc_fault_set(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bytes_stay_while_somebody_holds_them),
        cmocka_unit_test(test_prefix),
        cmocka_unit_test(test_without_memory_there_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
