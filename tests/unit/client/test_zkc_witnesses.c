/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_witnesses.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <zookeeper/zookeeper.h>

#include <cmocka.h>

static struct zkc_witnesses all;
static struct zkc_witnesses sorted;

static void note(const char *format, int64_t zxid)
{
    char path[32];
    snprintf(path, sizeof(path), "%s%d", format, (int)zxid);
    zkc_witnesses_note(&all, path, &(struct Stat){ .czxid = 1, .mzxid = zxid, .pzxid = 1 });
}

static int clear(void **state)
{
    (void)state;
    zkc_witnesses_clear(&all);
    zkc_witnesses_clear(&sorted);
    return 0;
}

static void test_newest_changes_stay_in_whatever_order_they_are_read(void **state)
{
    (void)state;
    enum { COUNT = 3 * ZKC_WITNESSES_MAX };
    for (int i = 0; i < 2 * COUNT; i++) {
        note("/n", 2 + i * 7 % COUNT);
    }
    zkc_witnesses_copy_sorted(&all, &sorted);
    assert_int_equal(sorted.count, ZKC_WITNESSES_MAX);
    for (size_t i = 0; i < sorted.count; i++) {
        assert_int_equal(sorted.entries[i].zxid, COUNT + 1 - i);
    }
}

static void test_deleted_znodes_share_their_parent(void **state)
{
    (void)state;
    note("/setting", 2);
    for (int zxid = 10; zxid < 1000; zxid++) {
        char path[32];
        snprintf(path, sizeof(path), "/queue/%d", zxid);
        note("/queue/", zxid);
        zkc_witnesses_note_deleted(&all, path);
    }
    zkc_witnesses_copy_sorted(&all, &sorted);
    assert_int_equal(sorted.count, 2);
    assert_string_equal(sorted.entries[0].path, "/queue");
    assert_int_equal(zkc_witness_compare(&sorted.entries[0], &(struct Stat){ .pzxid = 998 }),
                     ZKC_TESTIMONY_LOST);
    assert_int_equal(zkc_witness_compare(&sorted.entries[0], &(struct Stat){ .pzxid = 1000 }),
                     ZKC_TESTIMONY_OVERWRITTEN);
}

static void test_membership_is_no_witness(void **state)
{
    (void)state;
    zkc_witnesses_note(&all, "/zookeeper/config", &(struct Stat){ .mzxid = 9 });
    assert_int_equal(all.count, 0);
}

static void test_testimony(void **state)
{
    (void)state;
    static const struct {
        struct Stat now;
        enum zkc_testimony want;
    } rows[] = {
        { { .czxid = 2, .mzxid = 9, .pzxid = 5, .mtime = 1 }, ZKC_TESTIMONY_INTACT },
        { { .czxid = 2, .mzxid = 9, .pzxid = 20, .mtime = 1 }, ZKC_TESTIMONY_INTACT },
        { { .czxid = 2, .mzxid = 20, .pzxid = 5 }, ZKC_TESTIMONY_OVERWRITTEN },
        { { .czxid = 20, .mzxid = 20, .pzxid = 20 }, ZKC_TESTIMONY_OVERWRITTEN },
        { { .czxid = 2, .mzxid = 8, .pzxid = 20 }, ZKC_TESTIMONY_LOST },
        { { .czxid = 2, .mzxid = 20, .pzxid = 4 }, ZKC_TESTIMONY_LOST },
        { { .czxid = 1, .mzxid = 20, .pzxid = 20 }, ZKC_TESTIMONY_LOST },
        { { .czxid = 2, .mzxid = 9, .pzxid = 5, .mtime = 2 }, ZKC_TESTIMONY_LOST },
    };
    zkc_witnesses_note(&all, "/f", &rows[0].now);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(zkc_witness_compare(&all.entries[0], &rows[i].now), rows[i].want);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_newest_changes_stay_in_whatever_order_they_are_read, clear),
        cmocka_unit_test_teardown(test_deleted_znodes_share_their_parent, clear),
        cmocka_unit_test_teardown(test_membership_is_no_witness, clear),
        cmocka_unit_test_teardown(test_testimony, clear),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
