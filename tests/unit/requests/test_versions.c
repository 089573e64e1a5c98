/* SPDX-License-Identifier: Apache-2.0 */
/* Versions of data and ACLs, once 2^32 changes have gone round. */
#include "tests/unit/peer_world.h"

/* Sets /a, whose versions are these, and returns its version then. */
static int32_t version_after(int32_t version)
{
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    send_create(&w, c, 1, "/a", 0);
    sync_log(&w);
    data_tree_find(w.tree, slice_of_str("/a"))->stat.version = version;
    send_set(&w, c, 2, "/a", "new");
    sync_log(&w);
    int32_t next = data_tree_find(w.tree, slice_of_str("/a"))->stat.version;
    close_conn(&w, c);
    world_fini(&w);
    return next;
}

/* -1 means any version to a client: a znode must never have it (ZOOKEEPER-4743). */
static void test_no_znode_has_the_version_that_matches_any(void **state)
{
    (void)state;
    assert_int_equal(version_after(0), 1);
    assert_int_equal(version_after(INT32_MAX), INT32_MIN);
    assert_int_equal(version_after(-3), -2);
    assert_int_equal(version_after(-2), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_znode_has_the_version_that_matches_any),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
