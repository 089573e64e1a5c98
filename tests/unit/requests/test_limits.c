/* SPDX-License-Identifier: Apache-2.0 */
/* What waits, and what is refused, because there is too much of it. */
#include "tests/unit/peer_world.h"

enum { CLIENTS = 3 };

struct fixture {
    struct world w;
    struct client *c[CLIENTS];
};

static void setup(struct fixture *f, const struct peer_config *config)
{
    world_init_with(&f->w, config);
    for (int i = 0; i < CLIENTS; i++) {
        f->c[i] = connected(&f->w);
    }
    send_create(&f->w, f->c[0], 1, "/a", 0);
    sync_log(&f->w);
    buf_reset(&f->c[0]->out);
}

static void teardown(struct fixture *f)
{
    for (int i = 0; i < CLIENTS; i++) {
        close_conn(&f->w, f->c[i]);
    }
    world_fini(&f->w);
}

/* ---- request_throttle_max_requests -------------------------------------------------------------- */

static void test_writes_over_the_limit_wait_for_those_in_process(void **state)
{
    (void)state;
    struct fixture f;
    struct peer_config config = world_config();
    config.throttle.requests_max = 2;
    setup(&f, &config);
    for (int32_t xid = 2; xid < 5; xid++) {
        send_set(&f.w, f.c[0], xid, "/a", "first client");
    }
    send_read(&f.w, f.c[0], 5, OP_GET_DATA, "/a", false);
    send_set(&f.w, f.c[1], 1, "/a", "second client");
    assert_int_equal(f.w.peer->in_process, 2);
    send_read(&f.w, f.c[2], 1, OP_GET_DATA, "/a", false);
    expect_data(f.c[2], 1, "data"); /* a read has nothing to wait for */

    sync_log(&f.w);
    expect_reply(f.c[0], 2, 0);
    expect_reply(f.c[0], 3, 0);
    expect_silence(f.c[0]);
    assert_int_equal(f.w.peer->in_process, 2); /* one of each client, in turn */
    sync_log(&f.w);
    expect_reply(f.c[1], 1, 0);
    expect_reply(f.c[0], 4, 0);
    expect_data(f.c[0], 5, "first client");
    assert_int_equal(f.w.peer->in_process, 0);
    teardown(&f);
}

static void test_a_sync_and_what_is_behind_it_wait_their_turn(void **state)
{
    (void)state;
    struct fixture f;
    struct peer_config config = world_config();
    struct path_request sync = { slice_of_str("/") };
    config.throttle.requests_max = 1;
    setup(&f, &config);
    send_set(&f.w, f.c[0], 2, "/a", "x");
    begin(&f.w, 1, OP_SYNC);
    path_request_encode(&f.w.frame, &sync);
    send_frame(&f.w, f.c[1]);
    send_set(&f.w, f.c[1], 2, "/a", "y");
    expect_silence(f.c[1]);
    sync_log(&f.w);
    expect_reply(f.c[0], 2, 0);
    expect_reply(f.c[1], 1, 0);
    expect_silence(f.c[1]);
    sync_log(&f.w);
    expect_reply(f.c[1], 2, 0);
    teardown(&f);
}

static void test_who_has_waited_too_long_is_told_so(void **state)
{
    (void)state;
    struct fixture f;
    struct peer_config config = world_config();
    config.throttle = (struct throttle_config){ .requests_max = 1, .wait_ms_max = 500 };
    setup(&f, &config);
    send_set(&f.w, f.c[0], 2, "/a", "x");
    send_set(&f.w, f.c[1], 1, "/a", "late");
    begin(&f.w, 2, OP_CLOSE_SESSION);
    send_frame(&f.w, f.c[1]);
    f.w.now_ms += 501;
    send_set(&f.w, f.c[2], 1, "/a", "in time");
    sync_log(&f.w);
    expect_reply(f.c[0], 2, 0);
    expect_reply(f.c[1], 1, ZK_THROTTLED_OP);
    sync_log(&f.w);
    sync_log(&f.w);
    expect_reply(f.c[1], 2, 0); /* an end is never refused */
    expect_reply(f.c[2], 1, 0);
    assert_int_equal(f.w.peer->stats.throttled_ops, 1);
    teardown(&f);
}

static void test_a_request_older_than_its_session_may_end_the_connection(void **state)
{
    (void)state;
    struct fixture f;
    struct peer_config config = world_config();
    config.throttle =
        (struct throttle_config){ .requests_max = 1, .drops_older_than_session = true };
    setup(&f, &config);
    send_set(&f.w, f.c[0], 2, "/a", "x");
    send_set(&f.w, f.c[1], 1, "/a", "stale");
    f.w.now_ms += f.c[1]->timeout_ms + 1;
    sync_log(&f.w);
    assert_int_equal(f.c[1]->state, CLIENT_CLOSING);
    assert_int_equal(f.w.peer->stats.stale_requests_dropped, 1);
    teardown(&f);
}

static void test_what_a_gone_client_had_waiting_is_forgotten(void **state)
{
    (void)state;
    struct fixture f;
    struct peer_config config = world_config();
    config.throttle.requests_max = 1;
    setup(&f, &config);
    send_set(&f.w, f.c[0], 2, "/a", "x");
    send_set(&f.w, f.c[1], 1, "/a", "y");
    send_set(&f.w, f.c[2], 1, "/a", "z");
    close_conn(&f.w, f.c[1]);
    sync_log(&f.w);
    sync_log(&f.w);
    expect_reply(f.c[2], 1, 0);
    f.c[1] = connected(&f.w);
    teardown(&f);
}

/* A disk that is slow for longer than that: nobody can tell whether the client lives, and it may not be
 * read from. */
static void test_a_session_that_waits_for_the_server_does_not_expire(void **state)
{
    (void)state;
    struct fixture f;
    struct peer_config config = world_config();
    setup(&f, &config);
    send_set(&f.w, f.c[0], 2, "/a", "x");
    for (int i = 0; i < 30; i++) {
        tick(&f.w, 1000);
    }
    assert_int_equal(f.w.peer->stats.expired_sessions, CLIENTS - 1);
    sync_log(&f.w);
    expect_reply(f.c[0], 2, 0);
    assert_int_equal(f.c[0]->state, CLIENT_READY);
    teardown(&f);
}

/* ---- tables --------------------------------------------------------------------------------------- */

static void test_no_more_sessions_than_allowed(void **state)
{
    (void)state;
    struct fixture f;
    struct peer_config config = world_config();
    config.sessions_max = CLIENTS;
    setup(&f, &config);
    struct client *late = peer_client_open(f.w.peer, NULL, "127.0.0.1");
    send_connect(&f.w, late, 0, SLICE_NULL, 0);
    assert_int_equal(late->state, CLIENT_CLOSING);
    expect_silence(late); /* "expired" would have it come back at once */
    assert_int_equal(f.w.peer->stats.sessions_refused, 1);
    close_conn(&f.w, late);

    uint8_t passwd[SESSION_PASSWD_BYTES];
    int64_t id = f.c[0]->session_id;
    session_password(id, passwd);
    close_conn(&f.w, f.c[0]);
    f.c[0] = peer_client_open(f.w.peer, NULL, "127.0.0.1");
    send_connect(&f.w, f.c[0], id, (struct slice){ passwd, sizeof(passwd) }, 0);
    assert_int_equal(f.c[0]->state, CLIENT_READY); /* who has one keeps it */
    teardown(&f);
}

static void check_one_watch_each(struct fixture *f)
{
    send_read(&f->w, f->c[0], 2, OP_EXISTS, "/b", true);
    expect_reply(f->c[0], 2, ZK_NO_NODE);
    send_read(&f->w, f->c[0], 3, OP_GET_DATA, "/a", true);
    expect_reply(f->c[0], 3, ZK_BAD_ARGUMENTS);
    send_read(&f->w, f->c[0], 4, OP_EXISTS, "/b", true);
    expect_reply(f->c[0], 4, ZK_NO_NODE); /* it has that one */
    send_read(&f->w, f->c[0], 5, OP_GET_DATA, "/a", false);
    expect_data(f->c[0], 5, "data");
}

static void test_no_more_watches_of_one_client_than_allowed(void **state)
{
    (void)state;
    struct fixture f;
    struct peer_config config = world_config();
    config.client_watches_max = 1;
    setup(&f, &config);
    check_one_watch_each(&f);
    send_read(&f.w, f.c[1], 1, OP_GET_DATA, "/a", true);
    expect_data(f.c[1], 1, "data");
    assert_int_equal(f.w.peer->stats.watches_refused, 1);
    teardown(&f);
}

static void test_no_more_watches_in_all_than_allowed(void **state)
{
    (void)state;
    struct fixture f;
    struct peer_config config = world_config();
    config.watches_max = 1;
    setup(&f, &config);
    check_one_watch_each(&f);
    send_read(&f.w, f.c[1], 1, OP_GET_DATA, "/a", true);
    expect_reply(f.c[1], 1, ZK_BAD_ARGUMENTS);

    /* Clients do not look at the answer, and would miss changes. */
    struct buf path = BUF_EMPTY;
    put_slice(&path, slice_of_str("/a"));
    const struct vec one = { 1, { path.data, (int32_t)path.len } };
    const struct set_watches again = { f.w.tree->last_zxid, one, VEC_NULL, VEC_NULL };
    begin(&f.w, -8, OP_SET_WATCHES);
    set_watches_encode(&f.w.frame, &again);
    send_frame(&f.w, f.c[1]);
    assert_int_equal(f.c[1]->state, CLIENT_CLOSING);
    expect_silence(f.c[1]);
    buf_fini(&path);
    teardown(&f);
}

/* ---- soft quotas ---------------------------------------------------------------------------------- */

static void send_node(struct fixture *f, const char *path, const char *data)
{
    struct create_request r = { slice_of_str(path), slice_of_str(data), acl_open(), 0 };
    begin(&f->w, 9, OP_CREATE);
    create_request_encode(&f->w.frame, &r);
    send_frame(&f->w, f->c[0]);
    sync_log(&f->w);
    expect_reply(f->c[0], 9, 0);
}

static void expect_note(struct fixture *f, const char *text)
{
    struct buf *note = &f->w.outbox.quota_note;
    struct slice said = { buf_head(note), (int32_t)buf_readable(note) };
    assert_true(slice_eq_str(said, text));
    buf_reset(note);
}

static void test_a_soft_limit_refuses_nothing_and_is_told(void **state)
{
    (void)state;
    struct fixture f;
    struct peer_config config = world_config();
    config.enforce_quota = true;
    setup(&f, &config);
    send_node(&f, "/zookeeper/quota/a", "");
    send_node(&f, "/zookeeper/quota/a/zookeeper_limits",
              "count=2,bytes=10=;byteHardLimit=-1;countHardLimit=-1");
    send_node(&f, "/zookeeper/quota/a/zookeeper_stats", "count=0,bytes=0");
    send_node(&f, "/a/1", "");
    expect_note(&f, "");
    send_node(&f, "/a/2", "");
    expect_note(&f, "/a has count=3, its soft limit is 2");
    send_set(&f.w, f.c[0], 10, "/a", "twelve bytes");
    sync_log(&f.w);
    expect_reply(f.c[0], 10, 0);
    expect_note(&f, "/a has bytes=12, its soft limit is 10");
    send_set(&f.w, f.c[0], 11, "/a", "eleven byte");
    sync_log(&f.w);
    expect_reply(f.c[0], 11, 0);
    expect_note(&f, ""); /* it shrinks */
    teardown(&f);
}

/* client_limits.c stops reading from who has too much. */
static void test_a_write_on_its_way_counts_for_its_client(void **state)
{
    (void)state;
    struct fixture f;
    struct peer_config config = world_config();
    setup(&f, &config);
    char value[10001] = { 0 };
    memset(value, 'x', sizeof(value) - 1);
    send_set(&f.w, f.c[0], 2, "/a", value);
    assert_true(f.c[0]->held_bytes > 10000);
    sync_log(&f.w);
    expect_reply(f.c[0], 2, 0);
    assert_int_equal(f.c[0]->held_bytes, 0);
    teardown(&f);
}

/* ---- globalOutstandingLimit --------------------------------------------------------------------- */

static void hear(struct world *w, int64_t sid, enum server_state state)
{
    const struct notification n = { state, 3, 0, 9, 1, NOTIFICATION_VERSION, SLICE_EMPTY };
    struct zab_event ev = { .type = ZAB_ON_NOTIFICATION, .notification = { sid, &n } };
    step(w, (struct peer_event){ .type = PEER_ZAB, .zab = &ev });
}

static void receive(struct world *w, int32_t type, int64_t zxid)
{
    const struct quorum_packet p = { type, zxid, SLICE_NULL, VEC_NULL };
    struct zab_event ev = { .type = ZAB_ON_PACKET, .packet = { w->peer->zab.learner.link, &p } };
    step(w, (struct peer_event){ .type = PEER_ZAB, .zab = &ev });
}

static void test_what_waits_for_the_leader_is_outstanding_at_its_follower(void **state)
{
    (void)state;
    struct world w;
    struct ensemble three;
    struct client *c[CLIENTS];
    const int64_t epoch_1 = (int64_t)1 << 32;
    ensemble_init_voters(&three, 1, 3);
    struct peer_config config = world_config();
    config.ensemble = &three;
    world_init_with(&w, &config);
    hear(&w, 2, STATE_FOLLOWING);
    hear(&w, 3, STATE_LEADING);
    struct zab_event up = { .type = ZAB_ON_LINK_UP, .link = w.peer->zab.learner.link };
    step(&w, (struct peer_event){ .type = PEER_ZAB, .zab = &up });
    receive(&w, ZAB_LEADERINFO, epoch_1);
    receive(&w, ZAB_DIFF, 0);
    receive(&w, ZAB_NEWLEADER, epoch_1);
    receive(&w, ZAB_UPTODATE, -1);
    assert_true(w.peer->is_serving);
    for (int i = 0; i < CLIENTS; i++) {
        c[i] = peer_client_open(w.peer, NULL, "127.0.0.1");
        send_connect(&w, c[i], 0, SLICE_NULL, 0);
    }
    assert_int_equal(peer_outstanding(w.peer), CLIENTS);
    for (int i = 0; i < CLIENTS; i++) {
        close_conn(&w, c[i]);
    }
    world_fini(&w);
    ensemble_fini(&three);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_writes_over_the_limit_wait_for_those_in_process),
        cmocka_unit_test(test_a_sync_and_what_is_behind_it_wait_their_turn),
        cmocka_unit_test(test_who_has_waited_too_long_is_told_so),
        cmocka_unit_test(test_a_request_older_than_its_session_may_end_the_connection),
        cmocka_unit_test(test_what_a_gone_client_had_waiting_is_forgotten),
        cmocka_unit_test(test_a_session_that_waits_for_the_server_does_not_expire),
        cmocka_unit_test(test_no_more_sessions_than_allowed),
        cmocka_unit_test(test_no_more_watches_of_one_client_than_allowed),
        cmocka_unit_test(test_no_more_watches_in_all_than_allowed),
        cmocka_unit_test(test_a_write_on_its_way_counts_for_its_client),
        cmocka_unit_test(test_what_waits_for_the_leader_is_outstanding_at_its_follower),
        cmocka_unit_test(test_a_soft_limit_refuses_nothing_and_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
