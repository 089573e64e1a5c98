/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_world.h"

#include "fusefs/core/lock/lockers.h"

enum { MANY = 10 * LOCKERS_UNCHECKED_MAX };

static void lock_in_many_threads(void)
{
    for (pid_t thread = 1; thread <= MANY; thread++) {
        lockers_note(core, thread, LOCKER_LOCK);
        catch_up();
    }
}

static void test_each_lock_has_a_greater_number(void **state)
{
    (void)state;
    assert_int_equal(lockers_last(core->lockers, 7, LOCKER_LOCK), 0);
    lockers_note(core, 7, LOCKER_LOCK);
    uint64_t first = lockers_last(core->lockers, 7, LOCKER_LOCK);
    lockers_note(core, 8, LOCKER_LOCK);
    assert_int_equal(lockers_last(core->lockers, 7, LOCKER_LOCK), first);
    assert_true(lockers_last(core->lockers, 8, LOCKER_LOCK) > first);
    lockers_note(core, 7, LOCKER_LOCK);
    assert_true(lockers_last(core->lockers, 7, LOCKER_LOCK) >
                lockers_last(core->lockers, 8, LOCKER_LOCK));
}

static void test_no_running_thread_is_forgotten(void **state)
{
    (void)state;
    query_results[PROC_QUERY_IS_ALIVE] = true;
    lock_in_many_threads();
    for (pid_t thread = 1; thread <= MANY; thread++) {
        assert_int_equal(lockers_last(core->lockers, thread, LOCKER_LOCK), thread);
    }
}

static void test_threads_that_have_exited_are_forgotten(void **state)
{
    (void)state;
    lockers_note(core, 0, LOCKER_LOCK); /* which stands for all unknown callers */
    lock_in_many_threads();
    assert_in_range(core->lockers->by_thread.count, 1, LOCKERS_UNCHECKED_MAX);
    assert_int_equal(lockers_last(core->lockers, 0, LOCKER_LOCK), 1);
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
