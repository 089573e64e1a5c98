/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <setjmp.h>
#include <cmocka.h>

#include "server/core/second_leader.h"

/* One that has stood still since it began to lead finds two questions, and gives up behind the answers. */
static void test_two_answers_prove_nothing(void **state)
{
    (void)state;
    struct second_leader l = { 0 };
    for (int i = 0; i < 2; i++) {
        second_leader_ask(&l);
        assert_false(second_leader_hear(&l));
        assert_false(second_leader_hear(&l));
    }
    second_leader_ask(&l);
    second_leader_ask(&l);
    assert_false(second_leader_hear(&l));
}

static void test_each_further_question_tells_once(void **state)
{
    (void)state;
    struct second_leader l = { 0 };
    for (int i = 0; i < 5; i++) {
        second_leader_ask(&l);
        assert_int_equal(second_leader_hear(&l), i >= 2);
        assert_false(second_leader_hear(&l));
    }
}

static void test_grace_delays_the_report(void **state)
{
    (void)state;
    struct second_leader l = { .grace = 4 };
    for (int i = 0; i < 9; i++) {
        second_leader_ask(&l);
        assert_int_equal(second_leader_hear(&l), i >= 6);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_two_answers_prove_nothing),
        cmocka_unit_test(test_each_further_question_tells_once),
        cmocka_unit_test(test_grace_delays_the_report),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
