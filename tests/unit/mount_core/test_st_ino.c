/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>

#include "fusefs/core/base/st_ino.h"

static void test_a_znode_has_one_number_on_every_mount(void **state)
{
    (void)state;
    uint64_t number = st_ino_of_znode(st_ino_walk(0, "/app/db/f"), 77);
    assert_int_equal(st_ino_of_znode(st_ino_walk(st_ino_walk(0, "/app/db"), "/f"), 77), number);
    assert_int_equal(st_ino_of_znode(st_ino_walk(st_ino_walk(0, "/app/"), "/db/f"), 77), number);
    assert_int_equal(number, 0x5a8bbd53b970f66aULL); /* what backups have noted stays true */
    assert_int_equal(st_ino_walk(0, "/"), 0);
}

static int compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* Many made by one multi, many made one after the other at one path, and what is no znode. */
static void test_no_two_are_equal(void **state)
{
    (void)state;
    enum { EACH = 100000 };
    static uint64_t numbers[3 * EACH];
    for (int i = 0; i < EACH; i++) {
        char path[32];
        snprintf(path, sizeof(path), "/d%d/n%07d", i % 10, i / 10);
        numbers[3 * i] = st_ino_of_znode(st_ino_walk(0, path), 1000);
        numbers[3 * i + 1] = st_ino_of_znode(st_ino_walk(0, "/d0/n0000000"), 1001 + i);
        numbers[3 * i + 2] = st_ino_of_node((uint64_t)i, 7);
        assert_int_equal(numbers[3 * i] & 1, 0);
    }
    qsort(numbers, 3 * EACH, sizeof(numbers[0]), compare);
    for (int i = 1; i < 3 * EACH; i++) {
        assert_int_not_equal(numbers[i - 1], numbers[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_znode_has_one_number_on_every_mount),
        cmocka_unit_test(test_no_two_are_equal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
