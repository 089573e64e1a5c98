/* SPDX-License-Identifier: Apache-2.0 */
/* What the clients of a follower see of an election (ZAB-25), and of their sessions' moves. */
#include "tests/unit/peer_world.h"

#include "server/core/move.h"

enum { BEAT_MS = 125, TICK_MS = 2000, SYNC_TICKS = 5, SESSION_MS = 10000, OTHER_SESSION = 99 };

/* Server 1 of three. The test plays its leader, which is always server 3. */
struct fixture {
    struct world w;
    struct ensemble ensemble;
    struct buf asked;  /* the cxid of each request that it has sent on, as text */
    int64_t last_zxid; /* that the leader has proposed */
    struct client *c;  /* has created /a with cxid 1 */
    int64_t session_id;
};

static void on_action(void *arg, const struct peer_action *a)
{
    struct fixture *f = arg;
    if (a->type != PEER_DO_ZAB || a->zab.action->type != ZAB_DO_SEND) {
        return;
    }
    struct wire w;
    struct quorum_packet p;
    struct slice bytes = zab_action_bytes(a->zab.from, a->zab.action);
    wire_init(&w, bytes.data, slice_size(bytes));
    assert_true(quorum_packet_decode(&w, &p));
    if (p.type == ZAB_REQUEST) {
        wire_init(&w, p.data.data, slice_size(p.data));
        wire_long(&w);
        buf_printf(&f->asked, "%d ", wire_int(&w));
    }
}

static void expect_asked(struct fixture *f, const char *cxids)
{
    char *asked = buf_take_str(&f->asked);
    assert_string_equal(asked, cxids);
    free(asked);
}

/* ---- the leader ------------------------------------------------------------------------------ */

static void tell(struct fixture *f, struct zab_event ev)
{
    step(&f->w, (struct peer_event){ .type = PEER_ZAB, .zab = &ev });
}

static void receive(struct fixture *f, int32_t type, int64_t zxid, struct slice data)
{
    const struct quorum_packet p = { type, zxid, data, VEC_NULL };
    tell(f, (struct zab_event){ .type = ZAB_ON_PACKET,
                                .packet = { f->w.peer->zab.learner.link, &p } });
}

static void hear(struct fixture *f, int64_t from, enum server_state state, int64_t leader)
{
    const struct zab *z = &f->w.peer->zab;
    const struct notification n = { state,
                                    leader,
                                    z->history.logged_zxid,
                                    z->election.logical_clock,
                                    z->current_epoch,
                                    NOTIFICATION_VERSION,
                                    SLICE_EMPTY };
    tell(f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { from, &n } });
}

#define AFTER_EPOCH_1 MOVE_PROMISE_KEY "1"

static void reach_leader(struct fixture *f, int64_t epoch, const char *promise)
{
    hear(f, 2, STATE_FOLLOWING, 3);
    hear(f, 3, STATE_LEADING, 3);
    tell(f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f->w.peer->zab.learner.link });
    receive(f, ZAB_LEADERINFO, zxid_make(epoch, 0), slice_of_str(promise));
}

static void begin_sync(struct fixture *f, int64_t epoch)
{
    reach_leader(f, epoch, AFTER_EPOCH_1);
    receive(f, ZAB_DIFF, f->last_zxid, SLICE_NULL);
}

static void end_sync(struct fixture *f)
{
    int64_t epoch = f->w.peer->zab.learner.epoch;
    receive(f, ZAB_NEWLEADER, zxid_make(epoch, 0), SLICE_NULL);
    sync_log(&f->w);
    receive(f, ZAB_PULSE, PULSE_BEAT, SLICE_NULL);
    receive(f, ZAB_UPTODATE, -1, SLICE_NULL);
    assert_true(f->w.peer->is_serving);
    if (zxid_epoch(f->last_zxid) < epoch) {
        f->last_zxid = zxid_make(epoch, 0);
    }
}

static void lose_leader(struct fixture *f)
{
    tell(f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f->w.peer->zab.learner.link });
}

static void propose(struct fixture *f, struct txn txn)
{
    struct buf entry = BUF_EMPTY;
    txn.hdr.zxid = ++f->last_zxid;
    txn_encode(&entry, &txn);
    receive(f, ZAB_PROPOSAL, f->last_zxid, (struct slice){ entry.data, (int32_t)entry.len });
    buf_fini(&entry);
    sync_log(&f->w);
}

static void propose_set(struct fixture *f, int64_t session_id, int32_t cxid, const char *value)
{
    propose(f, (struct txn){ .hdr = { session_id, cxid, 0, 0, OP_SET_DATA },
                             .body.set_data = { slice_of_str("/a"), slice_of_str(value), cxid } });
}

static void propose_moved(struct fixture *f, int32_t cxid)
{
    propose(f, (struct txn){ .hdr = { f->session_id, cxid, 0, 0, OP_ERROR },
                             .body.error = { ZK_SESSION_MOVED } });
}

static void commit(struct fixture *f)
{
    receive(f, ZAB_COMMIT, f->last_zxid, SLICE_NULL);
}

/* ---- the clients ----------------------------------------------------------------------------- */

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    ensemble_init_members(&f->ensemble, 1, 3, 0);
    struct peer_config config = world_config();
    config.ensemble = &f->ensemble;
    config.init_limit_ticks = 2 * SYNC_TICKS;
    config.sync_limit_ticks = SYNC_TICKS;
    config.beat_ms = BEAT_MS;
    config.act = on_action;
    config.act_arg = f;
    world_init_with(&f->w, &config);
    begin_sync(f, 1);
    end_sync(f);
    f->c = peer_client_open(f->w.peer, NULL, "127.0.0.1");
    send_connect(&f->w, f->c, 0, SLICE_NULL, 0);
    f->session_id = f->c->session_id;
    propose(f, (struct txn){ .hdr = { f->session_id, 0, 0, 0, OP_CREATE_SESSION },
                             .body.create_session = { SESSION_MS } });
    commit(f);
    send_create(&f->w, f->c, 1, "/a", 0);
    propose(f, (struct txn){ .hdr = { f->session_id, 1, 0, 0, OP_CREATE },
                             .body.create = { slice_of_str("/a"), slice_of_str("data"), acl_open(),
                                              false, 1 } });
    commit(f);
    expect_asked(f, "0 1 ");
    buf_reset(&f->c->out);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    for (uint64_t id = 1; id <= f->w.peer->next_client_id; id++) {
        close_conn(&f->w, peer_find_client(f->w.peer, id));
    }
    world_fini(&f->w);
    ensemble_fini(&f->ensemble);
    buf_fini(&f->asked);
    free(f);
    return 0;
}

/* Returns a new connection that asks for the fixture's session. */
static struct client *ask_to_resume(struct fixture *f)
{
    uint8_t password[SESSION_PASSWD_BYTES];
    session_password(f->session_id, password);
    struct client *c = peer_client_open(f->w.peer, NULL, "127.0.0.1");
    send_connect(&f->w, c, f->session_id, (struct slice){ password, sizeof(password) }, 0);
    return c;
}

/* The leader proposes the move, and lets the connection have the session. */
static void grant(struct fixture *f, struct client *c)
{
    struct buf data = BUF_EMPTY;
    put_long(&data, f->session_id);
    put_bool(&data, true);
    propose_moved(f, CXID_MOVE);
    receive(f, ZAB_REVALIDATE, f->last_zxid, (struct slice){ data.data, (int32_t)data.len });
    buf_fini(&data);
    assert_int_equal(c->state, CLIENT_READY);
    buf_reset(&c->out);
}

static void expect_closed_without_answer(const struct client *c)
{
    assert_int_equal(c->state, CLIENT_CLOSING);
    expect_silence(c);
}

/* Returns how long the client stays connected while nothing arrives. */
static int64_t ms_until_closed(struct fixture *f)
{
    int64_t begin_ms = f->w.now_ms;
    while (f->c->state != CLIENT_CLOSING) {
        tick(&f->w, peer_deadline_ms(f->w.peer) - f->w.now_ms);
    }
    return f->w.now_ms - begin_ms;
}

/* ---- the outcome of writes ------------------------------------------------------------------- */

static void test_K1_K2_each_write_is_answered_or_submitted_again(void **state)
{
    struct fixture *f = *state;
    send_read(&f->w, f->c, 2, OP_GET_DATA, "/a", true);
    expect_data(f->c, 2, "data");
    send_set(&f->w, f->c, 3, "/a", "logged");
    send_read(&f->w, f->c, 4, OP_GET_DATA, "/a", false);
    send_set(&f->w, f->c, 5, "/a", "known to the next leader");
    send_set(&f->w, f->c, 6, "/a", "lost");
    send_read(&f->w, f->c, 7, OP_SYNC, "/a", false);
    expect_asked(f, "3 5 6 7 ");
    propose_set(f, f->session_id, 3, "logged");

    lose_leader(f);
    send_set(&f->w, f->c, 8, "/a", "late");
    begin_sync(f, 2);
    propose_set(f, OTHER_SESSION, 6, "another session's");
    propose_set(f, f->session_id, 5, "known to the next leader");
    commit(f);
    expect_silence(f->c);
    expect_asked(f, "");

    end_sync(f);
    expect_event(f->c, EVENT_NODE_DATA_CHANGED, "/a");
    expect_reply(f->c, 3, ZK_OK);
    expect_data(f->c, 4, "logged");
    expect_reply(f->c, 5, ZK_OK);
    expect_silence(f->c);
    expect_asked(f, "6 7 ");
    propose_set(f, f->session_id, 6, "lost");
    commit(f);
    receive(f, ZAB_SYNC, 0, SLICE_NULL);
    expect_reply(f->c, 6, ZK_OK);
    expect_reply(f->c, 7, ZK_OK);
    expect_asked(f, "8 ");
}

static void test_K1_reads_and_pings_wait_and_new_clients_are_refused(void **state)
{
    struct fixture *f = *state;
    lose_leader(f);
    send_read(&f->w, f->c, 2, OP_GET_DATA, "/a", false);
    begin(&f->w, XID_PING, OP_PING);
    send_frame(&f->w, f->c);
    expect_closed_without_answer(ask_to_resume(f));
    begin_sync(f, 2);
    propose_set(f, OTHER_SESSION, 1, "newer");
    commit(f);
    expect_silence(f->c);
    end_sync(f);
    expect_data(f->c, 2, "newer");
    expect_reply(f->c, XID_PING, ZK_OK);
}

static void test_K2_an_uncommitted_write_of_the_same_epoch_is_awaited(void **state)
{
    struct fixture *f = *state;
    send_set(&f->w, f->c, 2, "/a", "once");
    expect_asked(f, "2 ");
    for (int round = 0; round < 2; round++) {
        int64_t committed_zxid = f->w.peer->zab.history.committed_zxid;
        lose_leader(f);
        reach_leader(f, 1, AFTER_EPOCH_1);
        receive(f, ZAB_DIFF, committed_zxid, SLICE_NULL);
        if (round == 0) {
            propose_set(f, f->session_id, 2, "once");
        }
        end_sync(f);
    }
    expect_asked(f, "");
    expect_silence(f->c);
    commit(f);
    expect_reply(f->c, 2, ZK_OK);
}

static void test_K2_a_truncated_write_is_submitted_again(void **state)
{
    struct fixture *f = *state;
    send_set(&f->w, f->c, 2, "/a", "cut off");
    propose_set(f, f->session_id, 2, "cut off");
    lose_leader(f);
    reach_leader(f, 2, AFTER_EPOCH_1);
    receive(f, ZAB_TRUNC, --f->last_zxid, SLICE_NULL);
    tell(f, (struct zab_event){ .type = ZAB_ON_TRUNCATED });
    end_sync(f);
    expect_silence(f->c);
    expect_asked(f, "2 2 ");
}

/* ---- where it cannot be exact ---------------------------------------------------------------- */

static void test_ZAB_25_clients_go_after_a_skipped_epoch(void **state)
{
    lose_leader(*state);
    reach_leader(*state, 3, MOVE_PROMISE_KEY "2");
    expect_closed_without_answer(((struct fixture *)*state)->c);
}

/* A woken leader that is ahead makes the first winner give up. */
static void test_ZAB_25_clients_stay_after_an_epoch_in_which_no_leader_has_served(void **state)
{
    struct fixture *f = *state;
    send_set(&f->w, f->c, 2, "/a", "once");
    expect_asked(f, "2 ");
    lose_leader(f);
    begin_sync(f, 3);
    end_sync(f);
    expect_asked(f, "2 ");
    expect_silence(f->c);
}

static void test_ZAB_25_clients_go_under_a_leader_that_records_no_moves(void **state)
{
    lose_leader(*state);
    reach_leader(*state, 2, "");
    expect_closed_without_answer(((struct fixture *)*state)->c);
}

static void test_ZAB_25_clients_go_before_the_tree_is_replaced(void **state)
{
    struct fixture *f = *state;
    lose_leader(f);
    reach_leader(f, 2, AFTER_EPOCH_1);
    assert_int_equal(f->c->state, CLIENT_READY);
    receive(f, ZAB_SNAP, f->last_zxid, SLICE_NULL);
    expect_closed_without_answer(f->c);
}

static void test_ZAB_25_a_client_goes_whose_reconfig_is_unanswered(void **state)
{
    struct fixture *f = *state;
    begin(&f->w, 2, OP_RECONFIG);
    send_frame(&f->w, f->c);
    lose_leader(f);
    expect_closed_without_answer(f->c);
    assert_false(f->w.peer->is_in_recess); /* nobody is left */
}

static void test_ZAB_25_clients_wait_ten_beats_after_a_closed_link(void **state)
{
    struct fixture *f = *state;
    lose_leader(f);
    tick(&f->w, 8 * BEAT_MS);
    reach_leader(f, 2, AFTER_EPOCH_1);
    tick(&f->w, 8 * BEAT_MS);
    lose_leader(f);
    assert_in_range(ms_until_closed(f), 10 * BEAT_MS, 11 * BEAT_MS);
}

static void test_K5_a_cut_off_follower_closes_a_connection_before_its_session_ends(void **state)
{
    struct fixture *f = *state;
    int64_t bound_ms = SESSION_MS / 2 + TICK_MS / 2;
    assert_in_range(ms_until_closed(f), bound_ms, bound_ms + BEAT_MS);
    assert_true(f->w.peer->is_serving);
    expect_closed_without_answer(ask_to_resume(f));
}

static void test_K5_rejoining_does_not_extend_the_bound(void **state)
{
    struct fixture *f = *state;
    int64_t begin_ms = f->w.now_ms;
    while (f->c->state == CLIENT_READY && f->w.now_ms < begin_ms + SESSION_MS) {
        lose_leader(f);
        f->w.peer->zab.short_roles = 0; /* it would pause before it dials (ZAB-12) */
        begin_sync(f, 1);
        end_sync(f);
        tick(&f->w, 2 * BEAT_MS);
    }
    assert_in_range(f->w.now_ms - begin_ms, SESSION_MS / 2, 2 * SESSION_MS / 3);
}

/* ---- moves ----------------------------------------------------------------------------------- */

static void test_K3_a_later_connections_txn_is_no_answer(void **state)
{
    struct fixture *f = *state;
    send_set(&f->w, f->c, 2, "/a", "abandoned");
    expect_asked(f, "2 ");
    lose_leader(f);
    begin_sync(f, 2);
    propose_moved(f, CXID_MOVE);
    propose_set(f, f->session_id, 2, "of the new connection");
    commit(f);
    end_sync(f);
    expect_closed_without_answer(f->c);
    expect_asked(f, "");
}

/* That is an earlier connection's, if the session is local and so has no moves. */
static void test_K3_a_txn_that_precedes_the_write_is_no_answer(void **state)
{
    struct fixture *f = *state;
    propose_set(f, f->session_id, 2, "earlier");
    send_set(&f->w, f->c, 2, "/a", "later");
    commit(f);
    expect_silence(f->c);
    propose_set(f, f->session_id, 2, "later");
    commit(f);
    expect_reply(f->c, 2, ZK_OK);
}

static void test_K3_resuming_closes_the_earlier_connections_at_once(void **state)
{
    struct fixture *f = *state;
    struct client *second = ask_to_resume(f);
    expect_closed_without_answer(f->c);
    ask_to_resume(f);
    expect_closed_without_answer(second);
}

static void test_K4_writes_wait_for_the_move_and_reads_do_not(void **state)
{
    struct fixture *f = *state;
    propose_set(f, f->session_id, 2, "of an earlier connection");
    struct client *c = ask_to_resume(f);
    grant(f, c);
    send_read(&f->w, c, 1, OP_GET_DATA, "/a", false);
    expect_data(c, 1, "data");
    send_set(&f->w, c, 2, "/a", "new");
    expect_asked(f, "");
    commit(f);
    expect_silence(c);
    expect_asked(f, "2 ");
}

static void test_K4_a_connection_goes_if_its_move_is_lost(void **state)
{
    struct fixture *f = *state;
    struct client *c = ask_to_resume(f);
    grant(f, c);
    lose_leader(f);
    reach_leader(f, 2, AFTER_EPOCH_1);
    receive(f, ZAB_TRUNC, --f->last_zxid, SLICE_NULL);
    tell(f, (struct zab_event){ .type = ZAB_ON_TRUNCATED });
    end_sync(f);
    expect_closed_without_answer(c);
}

static void test_W6_the_refusal_of_an_earlier_connections_write_is_no_answer(void **state)
{
    struct fixture *f = *state;
    send_set(&f->w, f->c, 2, "/a", "may still be stored");
    propose_moved(f, 2);
    commit(f);
    expect_closed_without_answer(f->c);
}

static void test_W6_such_a_refusal_ends_a_recess(void **state)
{
    struct fixture *f = *state;
    send_set(&f->w, f->c, 2, "/a", "lost");
    send_set(&f->w, f->c, 3, "/a", "must not be stored alone");
    expect_asked(f, "2 3 ");
    int64_t committed_zxid = f->last_zxid;
    propose_moved(f, 2);
    lose_leader(f);
    reach_leader(f, 1, AFTER_EPOCH_1);
    receive(f, ZAB_DIFF, committed_zxid, SLICE_NULL);
    end_sync(f);
    expect_closed_without_answer(f->c);
    expect_asked(f, "");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_K1_K2_each_write_is_answered_or_submitted_again),
        TEST(test_K1_reads_and_pings_wait_and_new_clients_are_refused),
        TEST(test_K2_an_uncommitted_write_of_the_same_epoch_is_awaited),
        TEST(test_K2_a_truncated_write_is_submitted_again),
        TEST(test_ZAB_25_clients_go_after_a_skipped_epoch),
        TEST(test_ZAB_25_clients_stay_after_an_epoch_in_which_no_leader_has_served),
        TEST(test_ZAB_25_clients_go_under_a_leader_that_records_no_moves),
        TEST(test_ZAB_25_clients_go_before_the_tree_is_replaced),
        TEST(test_ZAB_25_a_client_goes_whose_reconfig_is_unanswered),
        TEST(test_ZAB_25_clients_wait_ten_beats_after_a_closed_link),
        TEST(test_K5_a_cut_off_follower_closes_a_connection_before_its_session_ends),
        TEST(test_K5_rejoining_does_not_extend_the_bound),
        TEST(test_K3_a_later_connections_txn_is_no_answer),
        TEST(test_K3_a_txn_that_precedes_the_write_is_no_answer),
        TEST(test_K3_resuming_closes_the_earlier_connections_at_once),
        TEST(test_K4_writes_wait_for_the_move_and_reads_do_not),
        TEST(test_K4_a_connection_goes_if_its_move_is_lost),
        TEST(test_W6_the_refusal_of_an_earlier_connections_write_is_no_answer),
        TEST(test_W6_such_a_refusal_ends_a_recess),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
