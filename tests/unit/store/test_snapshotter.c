/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/peer_world.h"

#include "server/runtime/storage/snapshotter.h"
#include "server/store/store_event.h"
#include "server/tree/data_tree.h"
#include "tests/lib/log_fixture.h"

enum { NODES = 300, NODE_BYTES = 2000, NOW_MS = 5000 };

/* A server with some slices of znodes, and one that has begun a snapshot of them. */
struct fixture {
    struct world world;
    struct fake_fs *fs;
    struct thread_queue events;
    struct snap_thread *thread;
    struct snapshotter snapshotter;
};

static void start(struct fixture *x, bool is_awaited)
{
    world_init(&x->world);
    for (int64_t zxid = 1; zxid <= NODES; zxid++) {
        struct buf entry = BUF_EMPTY;
        struct txn txn;
        fixture_entry(&entry, zxid, NODE_BYTES);
        assert_true(txn_decode(buf_head(&entry), buf_readable(&entry), &txn));
        data_tree_apply(x->world.tree, &txn, NULL);
        buf_fini(&entry);
    }
    x->fs = fake_fs_new();
    fake_fs_make_dir(x->fs, "/d");
    assert_int_equal(thread_queue_init(&x->events), 0);
    struct snap_thread_config config = {
        .fs = fake_fs_ops(x->fs),
        .snapshot_dir = "/d",
        .log_dir = "/d",
        .events = &x->events,
    };
    assert_int_equal(snap_thread_start(&config, &x->thread), 0);
    snapshotter_init(&x->snapshotter, x->world.peer, x->thread);
    snapshotter_begin(&x->snapshotter, is_awaited);
}

/* The snapshot has been written whole. */
static void finish(struct fixture *x)
{
    struct store_event *event = (struct store_event *)thread_queue_pop_wait(&x->events, -1);
    assert_int_equal(event->type, STORE_SNAP_WRITTEN);
    assert_true(snapshotter_ended(&x->snapshotter, event->serial, true));
    free(event);
    snap_thread_stop(x->thread);
    assert_true(fake_fs_has(x->fs, "/d/snapshot.12c"));
    thread_queue_fini(&x->events);
    fake_fs_free(x->fs);
    world_fini(&x->world);
}

static void test_there_is_a_pause_after_each_slice(void **state)
{
    (void)state;
    struct fixture x;
    struct snapshotter *s = &x.snapshotter;
    start(&x, false);
    int64_t now_ms = NOW_MS;
    int slices = 0;
    while (s->is_walking) {
        int64_t before = s->bytes;
        assert_false(snapshotter_turn(s, now_ms, 0));
        int64_t after = s->bytes;
        assert_true(after > before);
        slices++;
        if (s->is_walking) {
            assert_false(snapshotter_turn(s, s->due_ms - 1, 0));
            assert_int_equal(s->bytes, after);
            assert_true(s->due_ms > now_ms);
        }
        now_ms = s->due_ms;
    }
    assert_true(slices > 3);
    finish(&x);
}

static void test_no_pause_while_the_log_grows_fast(void **state)
{
    (void)state;
    struct fixture x;
    start(&x, false);
    while (snapshotter_turn(&x.snapshotter, NOW_MS, NODES * NODE_BYTES)) {
    }
    assert_false(x.snapshotter.is_walking);
    finish(&x);
}

static void test_no_pause_while_the_server_waits_for_it(void **state)
{
    (void)state;
    struct fixture x;
    start(&x, true);
    while (snapshotter_turn(&x.snapshotter, NOW_MS, 0)) {
    }
    assert_false(x.snapshotter.is_walking);
    finish(&x);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_there_is_a_pause_after_each_slice),
        cmocka_unit_test(test_no_pause_while_the_log_grows_fast),
        cmocka_unit_test(test_no_pause_while_the_server_waits_for_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
