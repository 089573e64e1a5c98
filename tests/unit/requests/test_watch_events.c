/* SPDX-License-Identifier: Apache-2.0 */
/* Whose zxid a watch event carries, for each way of watching and of changing. */
#include "tests/unit/peer_world.h"

struct fixture {
    struct world w;
    struct client *writer;
    struct client *watching;
};

static void setup(struct fixture *f)
{
    world_init(&f->w);
    f->writer = connected(&f->w);
    f->watching = connected(&f->w);
    send_create(&f->w, f->writer, 1, "/a", 0);
    sync_log(&f->w);
    buf_reset(&f->writer->out);
}

static void expect(struct fixture *f, int type, const char *path, int64_t zxid)
{
    assert_int_equal(expect_event(f->watching, type, path), zxid);
}

static void teardown(struct fixture *f)
{
    expect_silence(f->watching);
    close_conn(&f->w, f->writer);
    close_conn(&f->w, f->watching);
    world_fini(&f->w);
}

static void add_watch(struct fixture *f, const char *path, int32_t mode)
{
    struct watch_request r = { slice_of_str(path), mode };
    begin(&f->w, 2, OP_ADD_WATCH);
    watch_request_encode(&f->w.frame, &r);
    send_frame(&f->w, f->watching);
    expect_reply(f->watching, 2, 0);
}

static void send_delete(struct fixture *f, const char *path)
{
    struct delete_request r = { slice_of_str(path), -1 };
    begin(&f->w, 3, OP_DELETE);
    delete_request_encode(&f->w.frame, &r);
    send_frame(&f->w, f->writer);
    sync_log(&f->w);
}

static void test_one_shot_watches(void **state)
{
    (void)state;
    struct fixture f;
    setup(&f);
    int64_t zxid = f.w.tree->last_zxid;
    send_read(&f.w, f.watching, 1, OP_GET_DATA, "/a", true);
    send_read(&f.w, f.watching, 2, OP_GET_CHILDREN, "/a", true);
    send_read(&f.w, f.watching, 3, OP_EXISTS, "/a/b", true);
    buf_reset(&f.watching->out);
    /* All three are logged before the first is applied: each event has its own change's. */
    send_set(&f.w, f.writer, 3, "/a", "new");
    send_create(&f.w, f.writer, 4, "/a/b", 0);
    send_set(&f.w, f.writer, 5, "/a", "newer");
    sync_log(&f.w);
    assert_int_equal(f.w.tree->last_zxid, zxid + 3);
    expect(&f, EVENT_NODE_DATA_CHANGED, "/a", zxid + 1);
    expect(&f, EVENT_NODE_CREATED, "/a/b", zxid + 2);
    expect(&f, EVENT_NODE_CHILDREN_CHANGED, "/a", zxid + 2);
    teardown(&f);
}

static void test_persistent_and_recursive_watches(void **state)
{
    (void)state;
    struct fixture f;
    setup(&f);
    int64_t zxid = f.w.tree->last_zxid;
    add_watch(&f, "/a", ADD_WATCH_PERSISTENT);
    add_watch(&f, "/", ADD_WATCH_RECURSIVE);
    send_create(&f.w, f.writer, 3, "/a/b", 0);
    sync_log(&f.w);
    send_delete(&f, "/a/b");
    expect(&f, EVENT_NODE_CREATED, "/a/b", zxid + 1);
    expect(&f, EVENT_NODE_CHILDREN_CHANGED, "/a", zxid + 1);
    expect(&f, EVENT_NODE_DELETED, "/a/b", zxid + 2);
    expect(&f, EVENT_NODE_CHILDREN_CHANGED, "/a", zxid + 2);
    teardown(&f);
}

static void test_all_ops_of_a_multi_have_its_zxid(void **state)
{
    (void)state;
    struct fixture f;
    setup(&f);
    int64_t zxid = f.w.tree->last_zxid;
    add_watch(&f, "/", ADD_WATCH_RECURSIVE);
    struct set_data_request set = { slice_of_str("/a"), slice_of_str("new"), -1 };
    struct delete_request del = { slice_of_str("/a"), -1 };
    begin(&f.w, 4, OP_MULTI);
    multi_header_encode(&f.w.frame, &(struct multi_header){ OP_SET_DATA, false, -1 });
    set_data_request_encode(&f.w.frame, &set);
    multi_header_encode(&f.w.frame, &(struct multi_header){ OP_DELETE, false, -1 });
    delete_request_encode(&f.w.frame, &del);
    multi_header_encode(&f.w.frame, &(struct multi_header){ OP_ERROR, true, -1 });
    send_frame(&f.w, f.writer);
    sync_log(&f.w);
    expect(&f, EVENT_NODE_DATA_CHANGED, "/a", zxid + 1);
    expect(&f, EVENT_NODE_DELETED, "/a", zxid + 1);
    teardown(&f);
}

static void test_ephemerals_have_the_zxid_of_their_sessions_end(void **state)
{
    (void)state;
    struct fixture f;
    setup(&f);
    send_create(&f.w, f.writer, 2, "/e", CREATE_EPHEMERAL);
    sync_log(&f.w);
    int64_t zxid = f.w.tree->last_zxid;
    send_read(&f.w, f.watching, 1, OP_EXISTS, "/e", true);
    buf_reset(&f.watching->out);
    begin(&f.w, 3, OP_CLOSE_SESSION);
    send_frame(&f.w, f.writer);
    sync_log(&f.w);
    expect(&f, EVENT_NODE_DELETED, "/e", zxid + 1);
    teardown(&f);
}

/* Several changes may have been missed; as 3.9, the event names none of them. */
static void test_what_was_missed_has_no_zxid(void **state)
{
    (void)state;
    struct fixture f;
    setup(&f);
    struct buf a = BUF_EMPTY;
    struct buf gone = BUF_EMPTY;
    put_slice(&a, slice_of_str("/a"));
    put_slice(&gone, slice_of_str("/gone"));
    const struct vec path = { 1, { a.data, (int32_t)a.len } };
    const struct set_watches r = { 0, path, path, { 1, { gone.data, (int32_t)gone.len } } };
    begin(&f.w, -8, OP_SET_WATCHES);
    set_watches_encode(&f.w.frame, &r);
    send_frame(&f.w, f.watching);
    expect(&f, EVENT_NODE_DATA_CHANGED, "/a", -1);
    expect(&f, EVENT_NODE_CREATED, "/a", -1);
    expect(&f, EVENT_NODE_DELETED, "/gone", -1);
    expect_reply(f.watching, -8, 0);
    buf_fini(&a);
    buf_fini(&gone);
    teardown(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_shot_watches),
        cmocka_unit_test(test_persistent_and_recursive_watches),
        cmocka_unit_test(test_all_ops_of_a_multi_have_its_zxid),
        cmocka_unit_test(test_ephemerals_have_the_zxid_of_their_sessions_end),
        cmocka_unit_test(test_what_was_missed_has_no_zxid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
