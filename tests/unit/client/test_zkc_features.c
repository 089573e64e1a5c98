/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_features.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void trial_is_never_in_flight_with_a_write(void **state)
{
    (void)state;
    struct zkc_features f = { .has_met_3_4 = false };
    zkc_features_on_config(&f, true);
    assert_true(zkc_features_allow(&f, ZKC_FEATURE_3_5, true, true));
    assert_false(zkc_features_allow(&f, ZKC_FEATURE_ADD_WATCH, false, true));
    assert_true(zkc_features_allow(&f, ZKC_FEATURE_ADD_WATCH, false, false));
    assert_true(zkc_features_on_sent(&f, ZKC_FEATURE_ADD_WATCH));
    assert_false(zkc_features_allow(&f, ZKC_FEATURE_BASE, true, false));
    assert_true(zkc_features_allow(&f, ZKC_FEATURE_BASE, false, false));
    zkc_features_on_accepted(&f, ZKC_FEATURE_ADD_WATCH);
    assert_true(zkc_features_allow(&f, ZKC_FEATURE_ADD_WATCH, false, true));
    zkc_features_on_connected(&f, ZKC_SAME_ADDRESS);
    assert_false(zkc_features_allow(&f, ZKC_FEATURE_ADD_WATCH, false, true));
}

static void lack_of_add_watch_belongs_to_the_address(void **state)
{
    (void)state;
    struct zkc_features f = { .has_met_3_4 = false };
    zkc_features_on_rejected(&f, ZKC_FEATURE_ADD_WATCH);
    zkc_features_on_accepted(&f, ZKC_FEATURE_ADD_WATCH);
    zkc_features_on_connected(&f, ZKC_SAME_ADDRESS);
    assert_true(zkc_features_lack(&f, ZKC_FEATURE_ADD_WATCH));
    zkc_features_on_connected(&f, ZKC_OTHER_SERVER);
    assert_false(zkc_features_lack(&f, ZKC_FEATURE_ADD_WATCH));
}

static void every_server_is_checked_after_one_of_3_4(void **state)
{
    (void)state;
    struct zkc_features f = { .has_met_3_4 = false };
    zkc_features_on_config(&f, false);
    assert_false(zkc_features_want_check(&f, true));
    assert_true(zkc_features_want_check(&f, false));
    zkc_features_on_rejected(&f, ZKC_FEATURE_3_5);
    zkc_features_on_connected(&f, ZKC_REDIALED);
    assert_true(zkc_features_lack(&f, ZKC_FEATURE_ADD_WATCH));
    zkc_features_on_connected(&f, ZKC_SAME_ADDRESS);
    zkc_features_on_config(&f, true);
    assert_true(zkc_features_want_check(&f, false));
    assert_false(zkc_features_allow(&f, ZKC_FEATURE_BASE, true, false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(trial_is_never_in_flight_with_a_write),
        cmocka_unit_test(lack_of_add_watch_belongs_to_the_address),
        cmocka_unit_test(every_server_is_checked_after_one_of_3_4),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
