/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <setjmp.h>
#include <cmocka.h>

#include "server/core/sync_limit.h"

static void test_D3_a_disk_that_hangs_for_sync_limit_is_given_up(void **state)
{
    (void)state;
    struct sync_limit l = { .ticks = 3 };
    sync_limit_begin(&l);
    assert_false(sync_limit_tick(&l));
    assert_false(sync_limit_tick(&l));
    sync_limit_begin(&l); /* it has come on */
    assert_false(sync_limit_tick(&l));
    assert_false(sync_limit_tick(&l));
    assert_true(sync_limit_tick(&l));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_D3_a_disk_that_hangs_for_sync_limit_is_given_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
