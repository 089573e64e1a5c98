/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "server/store/disk_space.h"

static const int64_t mib = 1 << 20;

static void a_log_that_takes_much_of_the_free_space_is_due(void **state)
{
    (void)state;
    assert_true(disk_space_wants_snapshot(41 * mib, mib, 160 * mib, 160 * mib));
    assert_false(disk_space_wants_snapshot(39 * mib, mib, 160 * mib, 160 * mib));
    assert_false(disk_space_wants_snapshot(4000 * mib, mib, INT64_MAX, INT64_MAX));
}

static void no_snapshot_that_cannot_help(void **state)
{
    (void)state;
    assert_false(disk_space_wants_snapshot(50 * mib, 60 * mib, 100 * mib, 100 * mib));
    assert_false(disk_space_wants_snapshot(50 * mib, 20 * mib, 100 * mib, 19 * mib));
    assert_false(disk_space_wants_snapshot(1000, 100, 2000, 2000));
}

static void the_reserve_follows_the_disk_and_the_snapshot(void **state)
{
    (void)state;
    assert_true(disk_space_is_low((struct fs_space){ 200 * mib, 49 * mib }, 0));
    assert_false(disk_space_is_low((struct fs_space){ 200 * mib, 51 * mib }, 0));
    assert_true(disk_space_is_low((struct fs_space){ 200 * mib, 51 * mib }, mib));
    assert_false(disk_space_is_low((struct fs_space){ 1000000 * mib, 300 * mib }, mib));
    assert_true(disk_space_is_low((struct fs_space){ 1000000 * mib, 300 * mib }, 100 * mib));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_log_that_takes_much_of_the_free_space_is_due),
        cmocka_unit_test(no_snapshot_that_cannot_help),
        cmocka_unit_test(the_reserve_follows_the_disk_and_the_snapshot),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
