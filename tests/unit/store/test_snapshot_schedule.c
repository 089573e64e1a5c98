/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "common/prng.h"
#include "server/core/snapshot_schedule.h"
#include "server/tree/data_tree.h"

enum { SNAP_COUNT = 1000, ZNODE_BYTES = 200, SMALL_TXN_BYTES = 50, ROUNDS = 20 };

static struct data_tree tree;
static struct prng rng;
static struct snapshot_schedule schedule;

/* The schedule reads only these two numbers. */
static void set_znodes(int64_t count)
{
    tree.by_path.count = (size_t)count;
    tree.data_size = 0;
    tree.data_size = count * ZNODE_BYTES - snapshot_estimate_bytes(&tree);
}

static void begin(bool scales, int64_t znodes)
{
    set_znodes(znodes);
    prng_init(&rng, 1);
    snapshot_schedule_init(&schedule, SNAP_COUNT, scales, &rng, &tree);
}

/* Returns the txns until the next snapshot. Each creates that many znodes. */
static int64_t write_until_due(int64_t txn_bytes, int64_t creates)
{
    for (int64_t txns = 1;; txns++) {
        set_znodes(data_tree_count(&tree) + creates);
        snapshot_schedule_add(&schedule, 1, txn_bytes);
        if (snapshot_schedule_take_due(&schedule, &rng, &tree)) {
            return txns;
        }
    }
}

static void expect_intervals(int64_t txn_bytes, int64_t most)
{
    int64_t first = write_until_due(txn_bytes, 0);
    bool varies = false;
    for (int round = 0; round < ROUNDS; round++) {
        int64_t txns = write_until_due(txn_bytes, 0);
        assert_in_range(txns, most / 2, most + 1);
        varies = varies || txns != first;
    }
    assert_true(varies);
}

static void a_snap_count_that_is_set_ignores_the_tree(void **state)
{
    (void)state;
    begin(false, 50000);
    expect_intervals(SMALL_TXN_BYTES, SNAP_COUNT);
}

static void a_small_tree_keeps_the_default(void **state)
{
    (void)state;
    begin(true, SNAP_COUNT / 2);
    expect_intervals(SMALL_TXN_BYTES, SNAP_COUNT);
}

static void a_large_tree_waits_for_as_many_txns_as_it_has_znodes(void **state)
{
    (void)state;
    begin(true, 50000);
    expect_intervals(SMALL_TXN_BYTES, 50000);
}

static void large_txns_wait_only_until_the_log_is_as_large_as_the_tree(void **state)
{
    (void)state;
    begin(true, 50000);
    expect_intervals(10 * (int64_t)ZNODE_BYTES, 5000);
    expect_intervals(1000 * (int64_t)ZNODE_BYTES, SNAP_COUNT);
}

/* The reserve of disk_space.h has room for twice the newest snapshot. */
static void a_growing_tree_at_most_doubles_between_snapshots(void **state)
{
    (void)state;
    begin(true, 2 * (int64_t)SNAP_COUNT);
    while (data_tree_count(&tree) < 200000) {
        int64_t before = data_tree_count(&tree);
        assert_in_range(write_until_due(ZNODE_BYTES, 1), before / 2, before + 1);
    }
}

static void replayed_txns_count(void **state)
{
    (void)state;
    begin(true, 50000);
    snapshot_schedule_add(&schedule, 20000, 0);
    assert_in_range(write_until_due(SMALL_TXN_BYTES, 0), 5000, 30001);
    snapshot_schedule_add(&schedule, 60000, 0);
    assert_int_equal(write_until_due(SMALL_TXN_BYTES, 0), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_snap_count_that_is_set_ignores_the_tree),
        cmocka_unit_test(a_small_tree_keeps_the_default),
        cmocka_unit_test(a_large_tree_waits_for_as_many_txns_as_it_has_znodes),
        cmocka_unit_test(large_txns_wait_only_until_the_log_is_as_large_as_the_tree),
        cmocka_unit_test(a_growing_tree_at_most_doubles_between_snapshots),
        cmocka_unit_test(replayed_txns_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
