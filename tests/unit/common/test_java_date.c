/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <time.h>

#include "common/java_date.h"

static void test_the_date_is_local_and_rounded_down(void **state)
{
    char text[JAVA_DATE_BYTES];
    (void)state;
    setenv("TZ", "CET-1", 1);
    tzset();
    assert_string_equal(java_date_format(999, text), "Thu Jan 01 01:00:00 CET 1970");
    assert_string_equal(java_date_format(-1, text), "Thu Jan 01 00:59:59 CET 1970");
    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    tzset();
    assert_string_equal(java_date_format(1593604800000, text), "Wed Jul 01 14:00:00 CEST 2020");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_date_is_local_and_rounded_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
