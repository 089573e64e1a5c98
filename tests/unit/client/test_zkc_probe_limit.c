/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_probe_limit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void running_server_has_one_unanswered_probe(void **state)
{
    (void)state;
    struct zkc_probe_limit l = { .probes = 0 };
    assert_true(zkc_probe_limit_begin_quorum(&l, true, 1000));
    assert_true(zkc_probe_limit_begin_ruok(&l, 1000));
    int ruoks = 1;
    while (zkc_probe_limit_end_ruok(&l, true, 1000 + ruoks)) {
        ruoks++;
    }
    assert_int_equal(ruoks, 12);
    assert_true(zkc_probe_limit_begin_ruok(&l, 9000));
    assert_false(zkc_probe_limit_begin_quorum(&l, true, 9000));
    assert_false(zkc_probe_limit_end_ruok(&l, false, 9001)); /* at maxClientCnxns */
    assert_false(zkc_probe_limit_begin_quorum(&l, true, 9500));
    zkc_probe_limit_end_quorum(&l);
    assert_true(zkc_probe_limit_begin_quorum(&l, true, 9500));
}

static int count_probes_at_dead_server(bool is_only_alternative)
{
    struct zkc_probe_limit l = { .probes = 0 };
    int probes = 0;
    for (int64_t now_ms = 1000; now_ms < 9000; now_ms += 500) {
        probes += zkc_probe_limit_begin_quorum(&l, is_only_alternative, now_ms);
        assert_int_equal(zkc_probe_limit_begin_ruok(&l, now_ms), now_ms == 1000);
    }
    return probes;
}

static void only_a_possible_load_balancer_gets_more(void **state)
{
    (void)state;
    assert_int_equal(count_probes_at_dead_server(false), 1);
    assert_int_equal(count_probes_at_dead_server(true), 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(running_server_has_one_unanswered_probe),
        cmocka_unit_test(only_a_possible_load_balancer_gets_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
