/* SPDX-License-Identifier: Apache-2.0 */
/* W12: a read waits until its reply fits, whatever it has waited for before. */
#include "tests/unit/peer_world.h"

enum { SMALL = 400, LARGE = 1000, CLIENT_MAX = 2500, OVERDRAFT = 40000 };

static char large[LARGE + 1];
static struct world w;
static struct client *a;
static struct client *b;

static void grant(int64_t bytes)
{
    step(&w, (struct peer_event){ .type = PEER_REPLY_ROOM, .room_bytes = bytes });
}

static void drain(struct client *c)
{
    buf_reset(&c->out);
    step(&w, (struct peer_event){ .type = PEER_CLIENT_PROGRESS, .client = c });
}

static void get(struct client *c, int32_t xid, const char *path)
{
    send_read(&w, c, xid, OP_GET_DATA, path, false);
}

/* /large and /small exist, and there is no room. */
static int set_up(void **state)
{
    (void)state;
    struct peer_config config = world_config();
    config.replies = (struct reply_limits){ SMALL, CLIENT_MAX, OVERDRAFT };
    memset(large, 'x', LARGE);
    world_init_with(&w, &config);
    a = connected(&w);
    b = connected(&w);
    send_create(&w, a, 1, "/small", 0);
    send_create(&w, a, 2, "/large", 0);
    send_set(&w, a, 3, "/large", large);
    sync_log(&w);
    buf_reset(&a->out);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    close_conn(&w, a);
    close_conn(&w, b);
    world_fini(&w);
    return 0;
}

static void test_W12_large_reads_wait_for_room_in_turn(void **state)
{
    (void)state;
    get(a, 1, "/large");
    get(a, 2, "/large");
    get(b, 1, "/large");
    expect_silence(a);
    grant(1);
    expect_data(a, 1, large);
    expect_silence(a);
    expect_silence(b);
    grant(1);
    expect_data(b, 1, large);
    expect_silence(a);
    grant(1);
    expect_data(a, 2, large);
}

static void test_W12_small_requests_and_pings_go_on(void **state)
{
    (void)state;
    get(a, 1, "/large");
    begin(&w, XID_PING, OP_PING);
    send_frame(&w, a);
    expect_reply(a, XID_PING, ZK_OK);
    get(b, 1, "/small");
    send_set(&w, b, 2, "/small", "new");
    sync_log(&w);
    expect_data(b, 1, "data");
    expect_reply(b, 2, ZK_OK);
    expect_silence(a);
}

static void test_W12_reads_after_a_sync_or_write_wait_too(void **state)
{
    (void)state;
    send_set(&w, b, 1, "/small", "new");
    begin(&w, 1, OP_SYNC);
    put_slice(&w.frame, slice_of_str("/"));
    send_frame(&w, a);
    get(a, 2, "/large");
    get(b, 2, "/large");
    sync_log(&w);
    expect_reply(a, 1, ZK_OK);
    expect_reply(b, 1, ZK_OK);
    expect_silence(a);
    expect_silence(b);
    grant(2 * (int64_t)LARGE);
    expect_data(a, 2, large);
    expect_data(b, 2, large);
}

static void test_W12_a_deferred_read_does_not_see_a_later_write(void **state)
{
    (void)state;
    send_set(&w, a, 1, "/small", "new");
    get(a, 2, "/large");
    send_set(&w, a, 3, "/large", "later");
    sync_log(&w);
    sync_log(&w);
    expect_reply(a, 1, ZK_OK);
    expect_silence(a);
    grant(1);
    sync_log(&w);
    expect_data(a, 2, large);
    expect_reply(a, 3, ZK_OK);
}

static void test_W12_a_pipelining_client_waits_for_its_own_output(void **state)
{
    (void)state;
    grant(INT32_MAX);
    send_set(&w, a, 1, "/small", "new");
    for (int32_t xid = 2; xid < 8; xid++) {
        get(a, xid, "/large");
    }
    sync_log(&w);
    assert_in_range(buf_readable(&a->out), CLIENT_MAX, CLIENT_MAX + LARGE + SMALL);
    drain(a);
    expect_data(a, 5, large);
}

static void test_W12_many_small_reads_wait_for_the_own_output_only(void **state)
{
    (void)state;
    get(b, 1, "/large");
    for (int32_t xid = 1; xid <= 6; xid++) {
        get(a, xid, "/small");
    }
    assert_in_range(buf_readable(&a->out), 1, SMALL);
    drain(a);
    assert_int_equal(a->pending_count, 0);
}

static void test_W12_a_large_listing_waits(void **state)
{
    (void)state;
    char path[SMALL + 2] = "/";
    memset(path + 1, 'n', SMALL);
    send_create(&w, b, 1, path, 0);
    sync_log(&w);
    send_read(&w, a, 1, OP_GET_CHILDREN, "/", false);
    expect_silence(a);
    grant(1);
    expect_reply(a, 1, ZK_OK);
}

/* The value grows after the write that follows the read has been submitted. */
static void test_W12_a_read_that_cannot_wait_has_a_bounded_overdraft(void **state)
{
    (void)state;
    for (int is_spent = 0; is_spent <= 1; is_spent++) {
        send_set(&w, b, 1, "/small", "data");
        sync_log(&w);
        buf_reset(&a->out);
        send_set(&w, b, 2, "/small", large);
        send_set(&w, a, 1, "/large", "first");
        get(a, 2, "/small");
        send_set(&w, a, 3, "/large", "second");
        grant(is_spent ? -OVERDRAFT : 0);
        sync_log(&w);
        assert_int_equal(a->state, is_spent ? CLIENT_CLOSING : CLIENT_READY);
        assert_int_equal(buf_readable(&a->out) > LARGE, !is_spent);
    }
}

static void test_W12_a_deferred_read_keeps_no_session_alive(void **state)
{
    (void)state;
    get(a, 1, "/large");
    for (int i = 0; i < 50; i++) {
        tick(&w, 1000);
    }
    sync_log(&w);
    assert_int_equal(a->state, CLIENT_CLOSING);
}

static void test_W12_a_client_that_takes_output_keeps_its_session(void **state)
{
    (void)state;
    for (int i = 0; i < 50; i++) {
        tick(&w, 1000);
        step(&w, (struct peer_event){ .type = PEER_CLIENT_PROGRESS, .client = a });
    }
    sync_log(&w);
    assert_int_equal(a->state, CLIENT_READY);
    assert_int_equal(b->state, CLIENT_CLOSING);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_W12_large_reads_wait_for_room_in_turn),
        TEST(test_W12_small_requests_and_pings_go_on),
        TEST(test_W12_reads_after_a_sync_or_write_wait_too),
        TEST(test_W12_a_deferred_read_does_not_see_a_later_write),
        TEST(test_W12_a_pipelining_client_waits_for_its_own_output),
        TEST(test_W12_many_small_reads_wait_for_the_own_output_only),
        TEST(test_W12_a_large_listing_waits),
        TEST(test_W12_a_read_that_cannot_wait_has_a_bounded_overdraft),
        TEST(test_W12_a_deferred_read_keeps_no_session_alive),
        TEST(test_W12_a_client_that_takes_output_keeps_its_session),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
