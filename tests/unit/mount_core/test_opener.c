/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "fusefs/core/file/opener.h"

/* Thread ids, and lock owners of the same processes. */
enum { PARENT = 10, CHILD, SIBLING };

static bool close_stores(struct opener *o, pid_t thread, uint64_t owner)
{
    return opener_close_stores(o, opener_note_close(o, thread, owner), owner);
}

static void test_pid_0_equals_no_caller(void **state)
{
    (void)state;
    struct opener o = { .thread = 0 };
    assert_false(thread_is_same(0, 0));
    assert_int_equal(opener_note_close(&o, 0, CHILD), CLOSER_UNKNOWN);
}

static void test_only_the_opener_stores_and_only_after_a_write(void **state)
{
    (void)state;
    struct opener o = { .thread = PARENT };
    assert_false(close_stores(&o, PARENT, PARENT));
    opener_note_write(&o, CHILD, CHILD);
    assert_false(close_stores(&o, CHILD, CHILD));
    assert_true(close_stores(&o, PARENT, PARENT));
}

static void test_all_threads_of_the_opener_have_its_lock_owner(void **state)
{
    (void)state;
    struct opener o = { .thread = PARENT };
    opener_note_write(&o, PARENT, PARENT);
    opener_note_write(&o, PARENT, 0);
    assert_int_equal(opener_note_close(&o, PARENT + 100, PARENT), CLOSER_IS_OPENER);
    assert_int_equal(opener_note_close(&o, 0, CHILD), CLOSER_IS_OTHER);
}

static void test_without_a_known_opener_each_writer_stores(void **state)
{
    (void)state;
    struct opener o = { .thread = 0 };
    opener_note_write(&o, 0, CHILD);
    assert_false(close_stores(&o, 0, SIBLING));
    assert_true(close_stores(&o, 0, CHILD));
    opener_note_write(&o, 0, SIBLING);
    opener_note_write(&o, 0, SIBLING);
    assert_true(close_stores(&o, 0, CHILD));
    assert_true(close_stores(&o, 0, SIBLING));
}

static void test_any_process_may_have_made_a_change_without_lock_owner(void **state)
{
    (void)state;
    struct opener o = { .thread = 0 };
    opener_note_write(&o, 0, 0);
    assert_true(close_stores(&o, 0, CHILD));
}

static void test_the_close_of_a_writer_counts_until_the_next_write(void **state)
{
    (void)state;
    struct opener o = { .thread = PARENT };
    opener_note_write(&o, CHILD, CHILD);
    opener_note_close(&o, SIBLING, SIBLING);
    assert_false(o.has_writer_closed);
    opener_note_close(&o, CHILD, CHILD);
    assert_true(o.has_writer_closed);
    opener_note_write(&o, PARENT, PARENT);
    assert_false(o.has_writer_closed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pid_0_equals_no_caller),
        cmocka_unit_test(test_only_the_opener_stores_and_only_after_a_write),
        cmocka_unit_test(test_all_threads_of_the_opener_have_its_lock_owner),
        cmocka_unit_test(test_without_a_known_opener_each_writer_stores),
        cmocka_unit_test(test_any_process_may_have_made_a_change_without_lock_owner),
        cmocka_unit_test(test_the_close_of_a_writer_counts_until_the_next_write),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
