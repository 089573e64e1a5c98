/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <zookeeper/zookeeper.h>

#include "client/zkc/zkc_anchors.h"

static void note(struct zkc_anchors *a, const char *path, int64_t czxid)
{
    zkc_anchors_note(a, path, &(struct Stat){ .czxid = czxid });
}

/* 0: it is no anchor. */
static int64_t czxid_of(const struct zkc_anchors *a, const char *path)
{
    for (size_t i = 0; i < a->count; i++) {
        if (strcmp(a->entries[i].path, path) == 0) {
            return a->entries[i].czxid;
        }
    }
    return 0;
}

static void test_only_topmost_persistent_znodes_are_kept(void **state)
{
    (void)state;
    struct zkc_anchors a = { .count = 0 };
    note(&a, "/", 0);
    zkc_anchors_note(&a, "/ephemeral", &(struct Stat){ .czxid = 1, .ephemeralOwner = 7 });
    note(&a, "/a/b", 3);
    note(&a, "/a", 2);
    note(&a, "/a/c", 4);
    note(&a, "/ab", 5);
    assert_int_equal(a.count, 2);
    assert_int_equal(czxid_of(&a, "/a"), 2);
    assert_int_equal(czxid_of(&a, "/ab"), 5);
    note(&a, "/", 1); /* a chroot */
    note(&a, "/a", 2);
    assert_int_equal(a.count, 1);
    assert_int_equal(czxid_of(&a, "/"), 1);
}

static void test_deleted_and_recreated_znodes_are_replaced(void **state)
{
    (void)state;
    struct zkc_anchors a = { .count = 0 };
    note(&a, "/a", 1);
    note(&a, "/b", 2);
    note(&a, "/a", 3);
    zkc_anchors_forget(&a, "/b");
    assert_int_equal(a.count, 1);
    assert_int_equal(czxid_of(&a, "/a"), 3);
}

static void test_oldest_znodes_and_the_last_seen_stay(void **state)
{
    (void)state;
    struct zkc_anchors a = { .count = 0 };
    for (int czxid = 100; czxid > 0; czxid--) {
        char path[16];
        snprintf(path, sizeof(path), "/n%d", czxid);
        note(&a, path, czxid);
    }
    note(&a, "/new", 200);
    assert_int_equal(a.count, ZKC_ANCHORS_MAX);
    assert_int_equal(czxid_of(&a, "/new"), 200);
    for (size_t i = 0; i < a.count; i++) {
        assert_true(a.entries[i].czxid < ZKC_ANCHORS_MAX || a.entries[i].czxid == 200);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_topmost_persistent_znodes_are_kept),
        cmocka_unit_test(test_deleted_and_recreated_znodes_are_replaced),
        cmocka_unit_test(test_oldest_znodes_and_the_last_seen_stay),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
