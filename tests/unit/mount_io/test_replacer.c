/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <sys/prctl.h>
#include <unistd.h>

#include "common/clock.h"
#include "fusefs/core/compat/names.h"
#include "fusefs/options/options.h"
#include "fusefs/runtime/replacer.h"
#include "tests/lib/timeout.h"

static void test_programs_are_known_by_their_names(void **state)
{
    (void)state;
    static const char *const names[] = { "install", "cp", "mv", "tar", "a) S (b" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        assert_int_equal(prctl(PR_SET_NAME, names[i]), 0);
        int64_t started_ms = replacer_started_ms(REPLACERS, getpid());
        assert_int_equal(started_ms >= 0, i < 4);
        assert_true(replacer_started_ms(names[i], getpid()) >= 0);
        assert_int_equal(replacer_started_ms("off", getpid()), -1);
    }
}

static void test_start_is_in_the_clock_that_everything_else_has(void **state)
{
    const int64_t *main_ms = *state;
    assert_int_equal(prctl(PR_SET_NAME, "cp"), 0);
    int64_t started_ms = replacer_started_ms(REPLACERS, getpid());
    assert_true(started_ms <= *main_ms);
    assert_true(started_ms > *main_ms - TEST_TIMEOUT_MS);
}

static void test_who_is_not_to_be_seen_is_none(void **state)
{
    (void)state;
    assert_int_equal(replacer_started_ms("*", 0), -1);
    assert_int_equal(replacer_started_ms("*", 1 << 30), -1);
}

int main(void)
{
    int64_t main_ms = clock_now_ms();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_programs_are_known_by_their_names),
        cmocka_unit_test_prestate(test_start_is_in_the_clock_that_everything_else_has, &main_ms),
        cmocka_unit_test(test_who_is_not_to_be_seen_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
