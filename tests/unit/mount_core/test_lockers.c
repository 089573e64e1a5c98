/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_world.h"

#include "fusefs/core/lock/lockers.h"

enum { MANY = 10 * LOCKERS_UNCHECKED_MAX };

static void lock_in_many_threads(void)
{
    for (pid_t thread = 1; thread <= MANY; thread++) {
        lockers_note(core, thread);
        catch_up();
    }
}

static void test_each_lock_has_a_greater_number(void **state)
{
    (void)state;
    assert_int_equal(lockers_last(core->lockers, 7), 0);
    lockers_note(core, 7);
    uint64_t first = lockers_last(core->lockers, 7);
    lockers_note(core, 8);
    assert_int_equal(lockers_last(core->lockers, 7), first);
    assert_true(lockers_last(core->lockers, 8) > first);
    lockers_note(core, 7);
    assert_true(lockers_last(core->lockers, 7) > lockers_last(core->lockers, 8));
}

static void test_no_running_thread_is_forgotten(void **state)
{
    (void)state;
    query_results[PROC_QUERY_IS_ALIVE] = true;
    lock_in_many_threads();
    for (pid_t thread = 1; thread <= MANY; thread++) {
        assert_int_equal(lockers_last(core->lockers, thread), thread);
    }
}

static void test_threads_that_have_exited_are_forgotten(void **state)
{
    (void)state;
    lockers_note(core, 0); /* which stands for all unknown callers */
    lock_in_many_threads();
    assert_in_range(core->lockers->by_thread.count, 1, LOCKERS_UNCHECKED_MAX);
    assert_int_equal(lockers_last(core->lockers, 0), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_each_lock_has_a_greater_number, world_begin,
                                        world_end),
        cmocka_unit_test_setup_teardown(test_no_running_thread_is_forgotten, world_begin,
                                        world_end),
        cmocka_unit_test_setup_teardown(test_threads_that_have_exited_are_forgotten, world_begin,
                                        world_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
