/* SPDX-License-Identifier: Apache-2.0 */
/* Tests when the mount returns the memory of forgotten znodes to the system. */
#include "tests/unit/mount_world.h"

#include "fusefs/core/notify/eviction.h"
#include "fusefs/core/read/unwatch.h"

enum { ZNODES_MAX = 40000 };

/* The znodes that the kernel knows are those from `oldest` up to, but not including, `next`. */
static struct inode *znodes[ZNODES_MAX];
static size_t oldest, next;

static int set_up(void **state)
{
    oldest = next = 0;
    return world_begin(state);
}

static void learn(size_t count, bool is_watched)
{
    struct inode_table *table = &core->cache.table;
    for (size_t end = next + count; next < end; next++) {
        char path[32];
        snprintf(path, sizeof(path), "/f%zu", next);
        znodes[next] = inode_add(table, table->root, path, INODE_FILE);
        znodes[next]->nlookup = 1;
        if (is_watched) {
            znodes[next]->watch.own = WATCH_BOTH;
        }
    }
    eviction_trim(core);
}

static void forget(size_t count)
{
    for (size_t end = oldest + count; oldest < end; oldest++) {
        inode_forget(&core->cache.table, znodes[oldest], 1);
    }
    eviction_trim(core);
}

/* Lets the pending timers expire, and returns the number of trims so far. */
static int count_trims(void)
{
    pass_time();
    return trims;
}

static void test_each_loss_of_a_quarter_trims_once(void **state)
{
    (void)state;
    learn(20000, false);
    forget(4900);
    assert_int_equal(count_trims(), 0);
    forget(200);
    forget(900);
    assert_int_equal(count_trims(), 1);
    forget(3400);
    assert_int_equal(count_trims(), 1);
    forget(200);
    assert_int_equal(count_trims(), 2);
}

static void test_a_small_cache_is_not_trimmed(void **state)
{
    (void)state;
    learn(1900, false);
    forget(1900);
    assert_int_equal(count_trims(), 0);
}

static void test_steady_churn_never_trims(void **state)
{
    (void)state;
    learn(12000, false);
    while (next + 2500 <= ZNODES_MAX) {
        forget(2500);
        learn(2500, false);
        assert_int_equal(count_trims(), 0);
    }
}

static void test_a_znode_counts_until_its_watches_are_gone(void **state)
{
    (void)state;
    learn(3000, true);
    forget(3000);
    assert_int_equal(count_trims(), 0);
    unwatch_new_session(core);
    eviction_trim(core);
    assert_int_equal(count_trims(), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_each_loss_of_a_quarter_trims_once, set_up, world_end),
        cmocka_unit_test_setup_teardown(test_a_small_cache_is_not_trimmed, set_up, world_end),
        cmocka_unit_test_setup_teardown(test_steady_churn_never_trims, set_up, world_end),
        cmocka_unit_test_setup_teardown(test_a_znode_counts_until_its_watches_are_gone, set_up,
                                        world_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
