/* SPDX-License-Identifier: Apache-2.0 */
/* Service without a leader: ZAB-17. The server is 1 of 3, and hears of nobody. */
#include "tests/unit/peer_world.h"

enum { AFTER_MS = 2000 };

static struct ensemble three;

static void init(struct world *w)
{
    ensemble_init_voters(&three, 1, 3);
    struct peer_config config = world_config();
    config.ensemble = &three;
    config.init_limit_ticks = 10;
    config.sync_limit_ticks = 5;
    config.read_only_enabled = true;
    config.read_only_after_ms = AFTER_MS;
    world_init_with(w, &config);
    tick(w, 0);
}

static void fini(struct world *w)
{
    world_fini(w);
    ensemble_fini(&three);
}

static struct client *open_with(struct world *w, int64_t session_id, struct slice passwd,
                                bool wants)
{
    struct client *c = peer_client_open(w->peer, NULL, "127.0.0.1");
    struct connect_request r = { 0, 0, 10000, session_id, passwd };
    buf_reset(&w->frame);
    connect_request_encode(&w->frame, &r);
    put_bool(&w->frame, wants);
    send_frame(w, c);
    return c;
}

/* Takes the answer to the connect request. */
static int64_t session_of(struct client *c, bool *is_read_only)
{
    struct wire w;
    struct connect_response r;
    wire_init(&w, buf_head(&c->out) + 4, buf_readable(&c->out) - 4);
    assert_true(connect_response_decode(&w, &r));
    *is_read_only = wire_bool(&w);
    assert_int_equal(wire_left(&w), 0);
    buf_reset(&c->out);
    return r.session_id;
}

static struct client *reader(struct world *w)
{
    bool is_read_only = false;
    struct client *c = open_with(w, 0, SLICE_NULL, true);
    assert_int_not_equal(session_of(c, &is_read_only), 0);
    assert_true(is_read_only);
    return c;
}

static void init_read_only(struct world *w)
{
    init(w);
    tick(w, AFTER_MS);
    assert_true(w->peer->is_read_only);
}

static void vote_of(struct world *w, int64_t sid, enum server_state state)
{
    const struct notification n = { state, 3, 0, 9, 1, NOTIFICATION_VERSION, SLICE_EMPTY };
    struct zab_event ev = { .type = ZAB_ON_NOTIFICATION, .notification = { sid, &n } };
    step(w, (struct peer_event){ .type = PEER_ZAB, .zab = &ev });
}

/* ---- tests ----------------------------------------------------------------------------------- */

static void test_ZAB_17_it_begins_after_a_while_without_a_leader(void **state)
{
    (void)state;
    struct world w;
    init(&w);
    assert_true(peer_deadline_ms(w.peer) <= w.now_ms + AFTER_MS);
    tick(&w, AFTER_MS - 1);
    struct client *early = open_with(&w, 0, SLICE_NULL, true);
    assert_int_equal(early->state, CLIENT_CLOSING);
    expect_silence(early);
    tick(&w, 1);
    close_conn(&w, early);
    close_conn(&w, reader(&w));
    fini(&w);
}

static void test_ZAB_17_only_whoever_asked_for_it_is_let_in(void **state)
{
    (void)state;
    struct world w;
    init_read_only(&w);
    struct client *writer = open_with(&w, 0, SLICE_NULL, false);
    assert_int_equal(writer->state, CLIENT_CLOSING);
    expect_silence(writer);
    close_conn(&w, writer);
    fini(&w);
}

static void test_ZAB_17_reads_are_answered_and_changes_refused(void **state)
{
    (void)state;
    static const int32_t changes[] = { OP_CREATE,  OP_CREATE2, OP_CREATE_CONTAINER, OP_CREATE_TTL,
                                       OP_DELETE,  OP_SET_DATA, OP_SET_ACL,         OP_MULTI,
                                       OP_RECONFIG, OP_CHECK,  OP_SYNC };
    struct world w;
    init_read_only(&w);
    struct client *c = reader(&w);
    send_read(&w, c, 1, OP_GET_DATA, "/zookeeper", true);
    expect_reply(c, 1, 0);
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        begin(&w, 2, changes[i]);
        send_frame(&w, c);
        expect_reply(c, 2, ZK_NOT_READ_ONLY);
    }
    assert_int_equal(w.peer->zab.history.logged_zxid, 0);
    begin(&w, 3, OP_CLOSE_SESSION);
    send_frame(&w, c);
    expect_reply(c, 3, 0);
    assert_int_equal(c->state, CLIENT_CLOSING);
    close_conn(&w, c);
    fini(&w);
}

static void test_ZAB_17_a_session_goes_on_with_its_password_only(void **state)
{
    (void)state;
    struct world w;
    bool is_read_only = false;
    uint8_t passwd[SESSION_PASSWD_BYTES];
    init_read_only(&w);
    session_password(0x200000000000007, passwd);
    struct client *c =
        open_with(&w, 0x200000000000007, (struct slice){ passwd, sizeof(passwd) }, true);
    assert_int_equal(session_of(c, &is_read_only), 0x200000000000007);
    assert_true(is_read_only);
    passwd[3]++;
    struct client *wrong =
        open_with(&w, 0x200000000000007, (struct slice){ passwd, sizeof(passwd) }, true);
    assert_int_equal(session_of(wrong, &is_read_only), 0);
    assert_int_equal(wrong->state, CLIENT_CLOSING);
    assert_int_equal(session_count(&w.peer->sessions), 0);
    close_conn(&w, c);
    close_conn(&w, wrong);
    fini(&w);
}

static void test_W5_ZAB_17_a_client_from_the_future_is_turned_away(void **state)
{
    (void)state;
    struct world w;
    init_read_only(&w);
    struct client *c = peer_client_open(w.peer, NULL, "127.0.0.1");
    struct connect_request r = { 0, 1, 10000, 0, SLICE_NULL };
    buf_reset(&w.frame);
    connect_request_encode(&w.frame, &r);
    put_bool(&w.frame, true);
    send_frame(&w, c);
    assert_int_equal(c->state, CLIENT_CLOSING);
    expect_silence(c);
    close_conn(&w, c);
    fini(&w);
}

/* The election goes on in the background. Whoever reads is let go before anything else changes. */
static void test_ZAB_17_it_ends_when_there_is_a_leader(void **state)
{
    (void)state;
    struct world w;
    init_read_only(&w);
    w.peer->zab.current_epoch = 1; /* or the first vote would show that its disk was emptied (D9) */
    struct client *c = reader(&w);
    vote_of(&w, 2, STATE_FOLLOWING);
    assert_true(w.peer->is_read_only);
    vote_of(&w, 3, STATE_LEADING);
    assert_int_equal(w.peer->zab.role, STATE_FOLLOWING);
    assert_false(w.peer->is_read_only);
    assert_int_equal(c->state, CLIENT_CLOSING);
    close_conn(&w, c);
    fini(&w);
}

/* S13: what it may show is not known before the disk has been read again. */
static void test_ZAB_17_it_ends_when_the_disk_fails(void **state)
{
    (void)state;
    struct world w;
    init_read_only(&w);
    struct client *c = reader(&w);
    struct zab_event failed = { .type = ZAB_ON_DISK_FAILED };
    step(&w, (struct peer_event){ .type = PEER_ZAB, .zab = &failed });
    assert_false(w.peer->is_read_only);
    assert_int_equal(c->state, CLIENT_CLOSING);
    close_conn(&w, c);
    tick(&w, 10 * AFTER_MS);
    assert_false(w.peer->is_read_only);
    fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ZAB_17_it_begins_after_a_while_without_a_leader),
        cmocka_unit_test(test_ZAB_17_only_whoever_asked_for_it_is_let_in),
        cmocka_unit_test(test_ZAB_17_reads_are_answered_and_changes_refused),
        cmocka_unit_test(test_ZAB_17_a_session_goes_on_with_its_password_only),
        cmocka_unit_test(test_W5_ZAB_17_a_client_from_the_future_is_turned_away),
        cmocka_unit_test(test_ZAB_17_it_ends_when_there_is_a_leader),
        cmocka_unit_test(test_ZAB_17_it_ends_when_the_disk_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
