/* SPDX-License-Identifier: Apache-2.0 */
/* Sessions that only their server knows of, and how they become the ensemble's: ZAB-18. */
#include "tests/unit/peer_world.h"

static void init(struct world *w, bool upgrades)
{
    struct peer_config config = world_config();
    config.local_sessions = true;
    config.local_sessions_upgrade = upgrades;
    world_init_with(w, &config);
}

/* Connected at once, and nothing is logged. */
static struct client *local(struct world *w)
{
    struct client *c = peer_client_open(w->peer, NULL, "127.0.0.1");
    send_connect(w, c, 0, SLICE_NULL, 0);
    assert_int_equal(c->state, CLIENT_READY);
    assert_true(c->session->is_local);
    assert_int_equal(w->outbox.log_batch.len, 0);
    buf_reset(&c->out);
    return c;
}

static struct client *resume(struct world *w, int64_t session_id)
{
    uint8_t passwd[SESSION_PASSWD_BYTES];
    struct client *c = peer_client_open(w->peer, NULL, "127.0.0.1");
    session_password(session_id, passwd);
    send_connect(w, c, session_id, (struct slice){ passwd, sizeof(passwd) }, 0);
    return c;
}

static void send_close(struct world *w, struct client *c, int32_t xid)
{
    begin(w, xid, OP_CLOSE_SESSION);
    send_frame(w, c);
}

/* A multi of one create. */
static void send_multi(struct world *w, struct client *c, int32_t xid, const char *path, int flags)
{
    struct create_request r = { slice_of_str(path), slice_of_str("data"), acl_open(), flags };
    struct multi_header one = { OP_CREATE, false, -1 };
    struct multi_header end = { OP_ERROR, true, -1 };
    begin(w, xid, OP_MULTI);
    multi_header_encode(&w->frame, &one);
    create_request_encode(&w->frame, &r);
    multi_header_encode(&w->frame, &end);
    send_frame(w, c);
}

static int64_t owner_of(const struct world *w, const char *path)
{
    const struct znode *n = data_tree_find(w->tree, slice_of_str(path));
    assert_non_null(n);
    return data_tree_stat(w->tree, n).ephemeral_owner;
}

/* ---- tests ----------------------------------------------------------------------------------- */

static void test_ZAB_18_a_local_session_is_in_no_log_and_no_snapshot(void **state)
{
    (void)state;
    struct world w;
    struct buf snapshot = BUF_EMPTY;
    init(&w, true);
    struct client *c = local(&w);
    send_create(&w, c, 1, "/a", 0);
    expect_silence(c);
    sync_log(&w);
    expect_reply(c, 1, 0);
    assert_int_equal(session_count(&w.peer->locals), 1);
    assert_int_equal(session_count(&w.peer->sessions), 0);
    peer_encode_sessions(w.peer, &snapshot);
    assert_int_equal(snapshot.len, 4); /* how many: none */
    buf_fini(&snapshot);
    close_conn(&w, c);
    world_fini(&w);
}

static void test_ZAB_18_it_owns_no_ephemeral(void **state)
{
    (void)state;
    struct world w;
    init(&w, false);
    struct client *c = local(&w);
    send_create(&w, c, 1, "/a", 0);
    send_create(&w, c, 2, "/e", CREATE_EPHEMERAL);
    send_create(&w, c, 3, "/e-", CREATE_EPHEMERAL_SEQUENTIAL);
    send_multi(&w, c, 4, "/e", CREATE_EPHEMERAL);
    send_multi(&w, c, 5, "/b", 0);
    expect_silence(c); /* each in its turn */
    sync_log(&w);
    expect_reply(c, 1, 0);
    expect_reply(c, 2, ZK_EPHEMERAL_ON_LOCAL_SESSION);
    expect_reply(c, 3, ZK_EPHEMERAL_ON_LOCAL_SESSION);
    expect_reply(c, 4, ZK_EPHEMERAL_ON_LOCAL_SESSION);
    expect_reply(c, 5, 0);
    assert_null(data_tree_find(w.tree, slice_of_str("/e")));
    close_conn(&w, c);
    world_fini(&w);
}

static void upgraded_by(void (*send)(struct world *, struct client *, int32_t, const char *, int))
{
    struct world w;
    init(&w, true);
    struct client *c = local(&w);
    int64_t id = c->session_id;
    send(&w, c, 1, "/e", CREATE_EPHEMERAL);
    send_create(&w, c, 2, "/f", CREATE_EPHEMERAL); /* one createSession is enough */
    sync_log(&w);
    expect_reply(c, 1, 0);
    expect_reply(c, 2, 0);
    assert_int_equal(w.peer->zab.history.delivered_zxid, 3);
    assert_int_equal(owner_of(&w, "/e"), id);
    assert_false(c->session->is_local);
    assert_ptr_equal(c->session->client, c);
    assert_int_equal(session_count(&w.peer->locals), 0);
    assert_int_equal(session_count(&w.peer->sessions), 1);
    send_close(&w, c, 3); /* and ends as any other */
    expect_silence(c);
    sync_log(&w);
    expect_reply(c, 3, 0);
    assert_null(data_tree_find(w.tree, slice_of_str("/e")));
    assert_int_equal(session_count(&w.peer->sessions), 0);
    close_conn(&w, c);
    world_fini(&w);
}

static void test_ZAB_18_its_first_ephemeral_makes_it_the_ensembles(void **state)
{
    (void)state;
    upgraded_by(send_create);
    upgraded_by(send_multi);
}

static void test_ZAB_18_it_may_be_closed_while_it_is_upgraded(void **state)
{
    (void)state;
    struct world w;
    init(&w, true);
    struct client *c = local(&w);
    send_create(&w, c, 1, "/e", CREATE_EPHEMERAL);
    send_close(&w, c, 2);
    sync_log(&w);
    expect_reply(c, 1, 0);
    expect_reply(c, 2, 0);
    assert_int_equal(session_count(&w.peer->locals), 0);
    assert_int_equal(session_count(&w.peer->sessions), 0);
    assert_null(data_tree_find(w.tree, slice_of_str("/e")));
    close_conn(&w, c);
    world_fini(&w);
}

/* Its createSession may be committed or not, and the session even be over again: it is not local
 * any more. */
static void test_ZAB_18_it_does_not_go_on_when_its_upgrade_is_in_doubt(void **state)
{
    (void)state;
    struct world w;
    init(&w, true);
    struct client *doubtful = local(&w);
    struct client *other = local(&w);
    send_create(&w, doubtful, 1, "/e", CREATE_EPHEMERAL);
    struct zab_event failed = { .type = ZAB_ON_DISK_FAILED };
    step(&w, (struct peer_event){ .type = PEER_ZAB, .zab = &failed });
    assert_false(w.peer->is_serving);
    assert_int_equal(session_count(&w.peer->locals), 1);
    assert_non_null(session_find(&w.peer->locals, other->session_id));
    close_conn(&w, doubtful);
    close_conn(&w, other);
    world_fini(&w);
}

static void test_W1_ZAB_18_its_end_is_answered_in_its_turn_and_not_logged(void **state)
{
    (void)state;
    struct world w;
    init(&w, true);
    struct client *c = local(&w);
    send_create(&w, c, 1, "/a", 0);
    send_close(&w, c, 2);
    send_create(&w, c, 3, "/e", CREATE_EPHEMERAL); /* too late */
    expect_silence(c);
    sync_log(&w);
    expect_reply(c, 1, 0);
    expect_reply(c, 2, 0);
    expect_silence(c);
    assert_int_equal(c->state, CLIENT_CLOSING);
    assert_int_equal(w.peer->zab.history.logged_zxid, 1);
    assert_int_equal(session_count(&w.peer->locals), 0);
    close_conn(&w, c);
    world_fini(&w);
}

static void test_ZAB_18_it_expires_where_it_lives(void **state)
{
    (void)state;
    struct world w;
    init(&w, true);
    struct client *c = local(&w);
    struct client *other = local(&w);
    for (int i = 0; i < 8; i++) {
        tick(&w, 2000);
        begin(&w, XID_PING, OP_PING);
        send_frame(&w, other);
    }
    assert_int_equal(c->state, CLIENT_CLOSING);
    assert_int_equal(other->state, CLIENT_READY);
    assert_int_equal(session_count(&w.peer->locals), 1);
    assert_int_equal(w.peer->zab.history.logged_zxid, 0);
    close_conn(&w, c);
    close_conn(&w, other);
    world_fini(&w);
}

static void test_W4_ZAB_18_it_goes_on_where_it_lives(void **state)
{
    (void)state;
    struct world w;
    init(&w, true);
    struct client *c = local(&w);
    int64_t id = c->session_id;
    close_conn(&w, c);
    struct client *back = resume(&w, id);
    assert_int_equal(back->state, CLIENT_READY);
    assert_int_equal(back->session_id, id);
    struct client *newer = resume(&w, id); /* W6: one connection a session */
    assert_int_equal(back->state, CLIENT_CLOSING);
    assert_int_equal(newer->state, CLIENT_READY);
    close_conn(&w, back);
    close_conn(&w, newer);
    world_fini(&w);
}

/* What the leader thinks of a session that it does not know. */
static int32_t outcome_for(struct world *w, int64_t session_id, const char *path, int flags)
{
    struct create_request r = { slice_of_str(path), slice_of_str(""), acl_open(), flags };
    struct buf body = BUF_EMPTY;
    create_request_encode(&body, &r);
    struct request req = { .session_id = session_id, .cxid = 1, .type = OP_CREATE,
                           .body = { body.data, (int32_t)body.len }, .from_sid = 2 };
    struct zab_event ev = { .type = ZAB_ON_SUBMIT, .request = &req };
    step(w, (struct peer_event){ .type = PEER_ZAB, .zab = &ev });
    buf_fini(&body);
    sync_log(w);
    return w->peer->result.top.err;
}

/* 2 makes its local session the ensemble's. */
static void upgrade_session_of_2(struct world *w, int64_t session_id)
{
    struct request req = { .session_id = session_id, .type = OP_CREATE_SESSION, .from_sid = 2,
                           .body = { (const uint8_t *)"\0\0\x10\0", 4 } };
    struct zab_event ev = { .type = ZAB_ON_SUBMIT, .request = &req };
    step(w, (struct peer_event){ .type = PEER_ZAB, .zab = &ev });
    sync_log(w);
}

/* Of an upgraded session, which expires. */
static void end_session_of_2(struct world *w, int64_t session_id)
{
    struct request req;
    struct zab_event ev = { .type = ZAB_ON_SUBMIT, .request = &req };
    upgrade_session_of_2(w, session_id);
    assert_non_null(session_find(&w->peer->sessions, session_id));
    req = (struct request){ .session_id = session_id, .type = OP_CLOSE_SESSION };
    step(w, (struct peer_event){ .type = PEER_ZAB, .zab = &ev });
    sync_log(w);
    assert_null(session_find(&w->peer->sessions, session_id));
}

static void test_W1_ZAB_18_the_leader_takes_the_word_of_a_sessions_own_server(void **state)
{
    (void)state;
    struct world w;
    init(&w, true);
    assert_int_equal(outcome_for(&w, 0x200000000000007, "/a", 0), ZK_OK);
    assert_int_equal(outcome_for(&w, 0x200000000000007, "/e", CREATE_EPHEMERAL),
                     ZK_SESSION_EXPIRED);
    assert_int_equal(outcome_for(&w, 0x100000000000007, "/b", 0), ZK_SESSION_EXPIRED); /* ours */
    world_fini(&w);
    init(&w, true);
    end_session_of_2(&w, 0x200000000000007); /* W1: what it had sent on before comes too late */
    assert_int_equal(outcome_for(&w, 0x200000000000007, "/a", 0), ZK_SESSION_EXPIRED);
    assert_int_equal(outcome_for(&w, 0x200000000000008, "/a", 0), ZK_OK);
    world_fini(&w);
    world_init(&w); /* without local sessions */
    assert_int_equal(outcome_for(&w, 0x200000000000007, "/a", 0), ZK_SESSION_EXPIRED);
    world_fini(&w);
}

/* Its client has left 2, and has been told here that the session is over, before the createSession comes. */
static void test_W4_ZAB_18_what_was_called_expired_never_comes_to_be(void **state)
{
    (void)state;
    static const int64_t id = 0x200000000000007;
    struct world w;
    init(&w, true);
    struct client *c = resume(&w, id);
    assert_int_equal(c->state, CLIENT_CLOSING);
    upgrade_session_of_2(&w, id);
    assert_null(session_find(&w.peer->sessions, id));
    assert_int_equal(w.peer->result.top.err, ZK_SESSION_EXPIRED);
    close_conn(&w, c);
    world_fini(&w);
}

/* As above, on the server that it was local to. */
static void test_W4_ZAB_18_it_ends_when_its_upgrade_is_refused(void **state)
{
    (void)state;
    struct world w;
    init(&w, true);
    struct client *c = local(&w);
    struct client *other = resume(&w, 0x200000000000007);
    prep_deny_session(&w.peer->zab.leader.prep, c->session_id);
    send_create(&w, c, 1, "/e", CREATE_EPHEMERAL);
    sync_log(&w);
    assert_int_equal(c->state, CLIENT_CLOSING);
    assert_int_equal(session_count(&w.peer->locals), 0);
    assert_null(data_tree_find(w.tree, slice_of_str("/e")));
    close_conn(&w, c);
    close_conn(&w, other);
    world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ZAB_18_a_local_session_is_in_no_log_and_no_snapshot),
        cmocka_unit_test(test_ZAB_18_it_owns_no_ephemeral),
        cmocka_unit_test(test_ZAB_18_its_first_ephemeral_makes_it_the_ensembles),
        cmocka_unit_test(test_ZAB_18_it_may_be_closed_while_it_is_upgraded),
        cmocka_unit_test(test_ZAB_18_it_does_not_go_on_when_its_upgrade_is_in_doubt),
        cmocka_unit_test(test_W1_ZAB_18_its_end_is_answered_in_its_turn_and_not_logged),
        cmocka_unit_test(test_ZAB_18_it_expires_where_it_lives),
        cmocka_unit_test(test_W4_ZAB_18_it_goes_on_where_it_lives),
        cmocka_unit_test(test_W4_ZAB_18_what_was_called_expired_never_comes_to_be),
        cmocka_unit_test(test_W4_ZAB_18_it_ends_when_its_upgrade_is_refused),
        cmocka_unit_test(test_W1_ZAB_18_the_leader_takes_the_word_of_a_sessions_own_server),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
