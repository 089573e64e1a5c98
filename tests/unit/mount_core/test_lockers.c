/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "fusefs/core/lock/lockers.h"

static void test_each_lock_has_a_greater_number(void **state)
{
    (void)state;
    struct lockers lockers = { 0 };
    assert_int_equal(lockers_last(&lockers, 7), 0);
    lockers_note(&lockers, 7);
    uint64_t first = lockers_last(&lockers, 7);
    lockers_note(&lockers, 8);
    assert_int_equal(lockers_last(&lockers, 7), first);
    assert_true(lockers_last(&lockers, 8) > first);
    lockers_note(&lockers, 7);
    assert_true(lockers_last(&lockers, 7) > lockers_last(&lockers, 8));
}

static void test_who_takes_anothers_place_has_a_number_of_his_own(void **state)
{
    (void)state;
    struct lockers lockers = { 0 };
    lockers_note(&lockers, 7);
    assert_int_equal(lockers_last(&lockers, 7 + LOCKERS_MAX), 0);
    lockers_note(&lockers, 7 + LOCKERS_MAX);
    assert_int_equal(lockers_last(&lockers, 7), 0);
    assert_int_not_equal(lockers_last(&lockers, 7 + LOCKERS_MAX), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_lock_has_a_greater_number),
        cmocka_unit_test(test_who_takes_anothers_place_has_a_number_of_his_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
