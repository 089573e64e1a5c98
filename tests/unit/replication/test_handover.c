/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ZAB-19 and E8, a test per rule: 3 hands its role to 1, or begins a new epoch at the real end of the
 * zxids; 1 hears of it as a follower.
 */
#include "tests/unit/zab_world.h"

/* 2, an Apache server, follows on link -2. */
static void join_apaches(struct fixture *f)
{
    join(f, -2, 2, 4);
    ack_epoch(f, -2, 4, 0x40000000a);
    receive_from(f, -2, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
}

static void ask_to_yield(struct fixture *f)
{
    step(f, (struct zab_event){ .type = ZAB_ON_YIELD });
}

static void resume(struct fixture *f)
{
    step(f, (struct zab_event){ .type = ZAB_ON_RESUME });
}

static void link_down(struct fixture *f, int64_t link)
{
    step(f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = link });
}

/* Everything proposed so far is in its log and in that of 1. */
static void commit_all(struct fixture *f)
{
    log_synced(f);
    receive_from(f, -1, ZAB_ACK, f->z.history.logged_zxid, SLICE_NULL);
}

static void test_ZAB_19_H1_nobody_is_told_before_all_is_committed(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_ours(&f);
    propose(&f, 1);
    ask_to_yield(&f);
    assert_false(sends(&f, ZAB_HANDOVER));
    assert_true(find(&f, ZAB_DO_HOLD) >= 0);
    propose(&f, 2);
    assert_false(sends(&f, ZAB_PROPOSAL));
    commit_all(&f);
    int committed = sent(&f, ZAB_COMMIT, &p);
    int told = sent(&f, ZAB_HANDOVER, &p);
    assert_true(committed >= 0);
    assert_true(committed < told);
    assert_int_equal(p.zxid, 0x500000001);
    assert_memory_equal(p.data.data, "\0\0\0\0\0\0\0\1", 8);
    assert_int_equal(find(&f, ZAB_DO_SERVE), -1);
    fini(&f);
}

/* 1 answers, and 2 does if it is in; not all is as it should be. */
static void tell_after(struct fixture *f, int wait_ms, bool is_2_in)
{
    for (int ms = 0; ms < wait_ms; ms += TICK_MS) {
        assert_false(sends(f, ZAB_HANDOVER));
        receive_from(f, -1, ZAB_PING, 0, SLICE_EMPTY);
        if (is_2_in) {
            receive_from(f, -2, ZAB_PING, 0, SLICE_EMPTY);
        }
        tick(f, TICK_MS);
    }
}

/* 2 has delivered what is committed, and not logged it yet. */
static void test_ZAB_19_H4_the_log_of_apaches_server_is_waited_for(void **state)
{
    (void)state;
    for (int is_acked = 0; is_acked <= 1; is_acked++) {
        struct fixture f;
        lead_ours(&f);
        join_apaches(&f);
        propose(&f, 1);
        ask_to_yield(&f);
        commit_all(&f);
        assert_true(sends(&f, ZAB_COMMIT));
        assert_false(sends(&f, ZAB_HANDOVER));
        if (is_acked) {
            receive_from(&f, -2, ZAB_ACK, f.z.history.logged_zxid, SLICE_NULL);
        } else {
            tell_after(&f, 5000, true);
        }
        assert_true(sends(&f, ZAB_HANDOVER));
        fini(&f);
    }
}

/* 2 was behind, and has acked NEWLEADER. That says nothing of its log, and it may never say more. */
static void test_ZAB_19_H4_so_is_what_it_has_got_when_it_came(void **state)
{
    (void)state;
    for (int is_acked = 0; is_acked <= 1; is_acked++) {
        struct fixture f;
        lead_ours(&f);
        propose(&f, 1);
        commit_all(&f);
        join_apaches(&f);
        ask_to_yield(&f);
        assert_false(sends(&f, ZAB_HANDOVER));
        if (is_acked) {
            receive_from(&f, -2, ZAB_ACK, f.z.history.logged_zxid, SLICE_NULL);
        } else {
            tell_after(&f, 500, true);
        }
        assert_true(sends(&f, ZAB_HANDOVER));
        fini(&f);
    }
}

/* 2 has held its clients since the last hand-over. Who is not told of this one has to let them go. */
static void test_ZAB_19_a_learner_on_its_way_in_is_waited_for(void **state)
{
    (void)state;
    for (int is_in = 0; is_in <= 1; is_in++) {
        struct fixture f;
        lead_ours(&f);
        join_ours(&f, -2, 2, 4);
        ack_epoch(&f, -2, 4, 0x40000000a);
        ask_to_yield(&f);
        assert_false(sends(&f, ZAB_HANDOVER));
        if (is_in) {
            receive_from(&f, -2, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
        } else {
            tell_after(&f, 500, false);
        }
        assert_true(sends(&f, ZAB_HANDOVER));
        fini(&f);
    }
}

/* It has acked NEWLEADER, and no txn since. */
static void test_ZAB_19_a_follower_that_was_sent_the_tree_may_lead(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead(&f);
    f.z.config.force_snap = true;
    join_ours(&f, -1, 1, 4);
    ack_epoch(&f, -1, 4, 0x40000000a);
    assert_true(sends(&f, ZAB_SNAP));
    receive_from(&f, -1, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    ask_to_yield(&f);
    assert_true(sent(&f, ZAB_HANDOVER, &p) >= 0);
    assert_memory_equal(p.data.data, "\0\0\0\0\0\0\0\1", 8);
    fini(&f);
}

static void test_ZAB_19_H2_what_was_held_goes_to_the_new_leader_once(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_ours(&f);
    ask_to_yield(&f);
    propose(&f, 2);
    link_down(&f, -1);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    assert_int_equal(f.z.actions[find(&f, ZAB_DO_CONNECT)].sid, 1);
    assert_int_equal(find(&f, ZAB_DO_SERVE), -1);
    f.link = f.z.actions[find(&f, ZAB_DO_CONNECT)].link;
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f.link });
    receive(&f, ZAB_LEADERINFO, zxid_make(6, 0));
    receive(&f, ZAB_DIFF, 0x40000000a);
    receive(&f, ZAB_NEWLEADER, zxid_make(6, 0));
    assert_false(sends(&f, ZAB_REQUEST));
    receive(&f, ZAB_UPTODATE, -1);
    assert_true(find(&f, ZAB_DO_SERVE) >= 0);
    resume(&f);
    assert_true(sent(&f, ZAB_REQUEST, &p) >= 0);
    assert_int_equal(f.z.action_count, 1);
    resume(&f);
    assert_int_equal(f.z.action_count, 0);
    fini(&f);
}

/* denied: a session that the leader has called unknown; 0: none. */
static void hear_handover_and(struct fixture *f, int64_t successor, int64_t denied)
{
    struct buf data = BUF_EMPTY;
    put_long(&data, successor);
    put_long(&data, 10);
    if (denied != 0) {
        put_long(&data, denied);
        put_long(&data, -1);
    }
    receive_from(f, f->link, ZAB_HANDOVER, f->z.history.logged_zxid,
                 (struct slice){ data.data, (int32_t)data.len });
    buf_fini(&data);
}

static void hear_handover(struct fixture *f, int64_t successor)
{
    hear_handover_and(f, successor, 0);
}

/* A leader that ends hands over to 1, and follows it until 2 does. */
static void test_ZAB_19_a_leader_that_ends_is_let_go_when_it_is_not_needed(void **state)
{
    (void)state;
    for (int has_other = 0; has_other <= 1; has_other++) {
        struct fixture f;
        lead_ours(&f);
        if (has_other) {
            join_apaches(&f);
        }
        for (int i = 0; i <= SYNC_TICKS; i++) {
            tick(&f, TICK_MS);
            receive_from(&f, -1, ZAB_PING, 0, SLICE_EMPTY);
            receive_from(&f, -2, ZAB_PING, 0, SLICE_EMPTY);
        }
        step(&f, (struct zab_event){ .type = ZAB_ON_YIELD, .leaves = true });
        link_down(&f, -1);
        f.link = f.z.actions[find(&f, ZAB_DO_CONNECT)].link;
        step(&f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f.link });
        receive(&f, ZAB_LEADERINFO, zxid_make(6, 0));
        receive(&f, ZAB_DIFF, 0x40000000a);
        receive(&f, ZAB_NEWLEADER, zxid_make(6, 0));
        receive(&f, ZAB_UPTODATE, -1);
        assert_int_equal(sends(&f, ZAB_LEAVE), has_other);
        assert_int_equal(f.z.handover.is_leaving, has_other);
        receive(&f, ZAB_LEAVE, 0);
        assert_false(f.z.handover.is_leaving);
        fini(&f);
    }
}

static void test_ZAB_19_who_ends_is_let_go_when_there_is_a_quorum_without_it(void **state)
{
    (void)state;
    struct fixture f;
    lead_ours(&f);
    receive_from(&f, -1, ZAB_LEAVE, 0, SLICE_NULL);
    assert_false(sends(&f, ZAB_LEAVE));
    join_apaches(&f);
    assert_true(sends(&f, ZAB_LEAVE));
    fini(&f);
}

/* Has been told of 2, which begins this epoch. */
static void reach_the_successor(struct fixture *f, int64_t epoch)
{
    f->link = f->z.actions[find(f, ZAB_DO_CONNECT)].link;
    step(f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f->link });
    receive(f, ZAB_LEADERINFO, zxid_make(epoch, 0));
}

static void test_ZAB_19_H3_what_was_proposed_is_not_sent_again(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_broadcast(&f, 1);
    for (int32_t cxid = 1; cxid <= 2; cxid++) {
        struct request req = { .session_id = 7,
                               .cxid = cxid,
                               .type = OP_SET_DATA,
                               .body = SLICE_EMPTY,
                               .ids = VEC_NULL,
                               .origin = 1 };
        step(&f, (struct zab_event){ .type = ZAB_ON_SUBMIT, .request = &req });
    }
    receive_proposal(&f, 0x500000001); /* of session 7, cxid 1 */
    receive(&f, ZAB_COMMIT, 0x500000001);
    hear_handover(&f, 2);
    assert_true(find(&f, ZAB_DO_CLOSE) >= 0);
    assert_int_equal(find(&f, ZAB_DO_CONNECT), -1); /* its own log is not that far */
    log_synced(&f);
    assert_true(find(&f, ZAB_DO_DELIVER) >= 0);
    assert_int_equal(f.z.actions[find(&f, ZAB_DO_DELIVER)].proposal->origin, 1);
    assert_int_equal(f.z.actions[find(&f, ZAB_DO_CONNECT)].sid, 2);
    const struct held_request *h = list_entry(f.z.handover.held.next, struct held_request, line);
    assert_int_equal(h->req.cxid, 2);
    assert_ptr_equal(f.z.handover.held.prev, &h->line);
    fini(&f);
}

static void test_ZAB_19_the_follower_that_is_named_leads(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_broadcast(&f, 1);
    hear_handover(&f, 1);
    assert_int_equal(f.z.role, STATE_LEADING);
    assert_true(f.z.actions[find(&f, ZAB_DO_LISTEN)].on);
    assert_int_equal(find(&f, ZAB_DO_SERVE), -1);
    assert_true(f.z.is_serving);
    fini(&f);
}

/* A local session of 2, whose client has been told here that it is over. */
static const int64_t DENIED = 0x200000000000007;

static void test_W4_ZAB_19_the_next_leader_hears_what_was_called_expired(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    struct buf asked = BUF_EMPTY;
    lead_ours(&f);
    f.z.config.prep.locals = &f.sessions;
    put_long(&asked, DENIED);
    put_int(&asked, 4000);
    receive_from(&f, -1, ZAB_REVALIDATE, -1, (struct slice){ asked.data, (int32_t)asked.len });
    assert_true(sends(&f, ZAB_REVALIDATE));
    ask_to_yield(&f);
    assert_true(sent(&f, ZAB_HANDOVER, &p) >= 0);
    assert_int_equal(p.data.len, 32);
    assert_memory_equal(p.data.data + 16, asked.data, 8);
    buf_fini(&asked);
    fini(&f);
}

/* Its server, which has not missed its client yet, makes it the ensemble's. */
static void test_W4_ZAB_19_what_was_called_expired_never_comes_to_be(void **state)
{
    (void)state;
    for (int was_denied = 0; was_denied <= 1; was_denied++) {
        struct fixture f;
        struct quorum_packet p;
        follow_to_broadcast(&f, 1);
        f.z.config.prep.locals = &f.sessions;
        hear_handover_and(&f, 1, was_denied ? DENIED : 0);
        join_ours(&f, -1, 2, 5);
        ack_epoch(&f, -1, 5, 0x40000000a);
        receive_from(&f, -1, ZAB_ACK, zxid_make(6, 0), SLICE_NULL);
        resume(&f);
        struct request req = { .session_id = DENIED,
                               .type = OP_CREATE_SESSION,
                               .from_sid = 2,
                               .body = { (const uint8_t *)"\0\0\x10\0", 4 } };
        step(&f, (struct zab_event){ .type = ZAB_ON_SUBMIT, .request = &req });
        assert_true(sent(&f, ZAB_PROPOSAL, &p) >= 0);
        struct txn txn;
        assert_true(txn_decode(p.data.data, slice_size(p.data), &txn));
        assert_int_equal(txn.hdr.type, was_denied ? OP_ERROR : OP_CREATE_SESSION);
        fini(&f);
    }
}

/* The server that it has left may not know, and send on what it had asked for there. */
static void test_W6_ZAB_19_the_next_leader_knows_where_a_session_has_gone(void **state)
{
    (void)state;
    static const int64_t id = 0x200000000000008;
    struct fixture f;
    struct quorum_packet p;
    struct buf data = BUF_EMPTY;
    lead_ours(&f);
    session_add(&f.sessions, id, 4000, f.now_ms);
    put_long(&data, id);
    put_int(&data, 4000);
    receive_from(&f, -1, ZAB_REVALIDATE, -1, (struct slice){ data.data, (int32_t)data.len });
    assert_true(sent(&f, ZAB_REVALIDATE, &p) >= 0);
    assert_int_equal(p.zxid, zxid_make(5, 1)); /* of the move */
    log_synced(&f);
    receive_from(&f, -1, ZAB_ACK, zxid_make(5, 1), SLICE_NULL);
    ask_to_yield(&f);
    assert_true(sent(&f, ZAB_HANDOVER, &p) >= 0);
    buf_reset(&data);
    buf_append(&data, p.data.data, slice_size(p.data));
    fini(&f);
    follow_to_broadcast(&f, 1);
    struct session *s = session_add(&f.sessions, id, 4000, f.now_ms);
    receive_from(&f, f.link, ZAB_HANDOVER, f.z.history.logged_zxid,
                 (struct slice){ data.data, (int32_t)data.len });
    assert_int_equal(f.z.role, STATE_LEADING);
    handover_recall_owners(&f.z, &f.sessions);
    assert_int_equal(s->owner_sid, 1);
    buf_fini(&data);
    fini(&f);
}

static void test_ZAB_19_an_unknown_successor_is_an_election(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_broadcast(&f, 1);
    hear_handover(&f, 9);
    assert_int_equal(f.z.role, STATE_LOOKING);
    assert_false(f.z.actions[find(&f, ZAB_DO_SERVE)].on);
    fini(&f);
}

/* 1 is not ours: there is an election, with a vote of 3 for it. */
static void test_ZAB_19_without_a_quorum_of_ours_there_is_an_election(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    ask_to_yield(&f);
    assert_false(sends(&f, ZAB_HANDOVER));
    assert_int_equal(f.z.role, STATE_LOOKING);
    assert_int_equal(f.z.election.proposal.leader, 1);
    assert_int_equal(f.z.handover.fallbacks, 1);
    hear(&f, 1, (struct notification){ STATE_LOOKING, 1, 0x40000000a, 2, 5, 0, SLICE_NULL });
    tick(&f, 300);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    fini(&f);
}

static void test_ZAB_19_a_learner_that_needs_another_tree_lets_its_clients_go(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_broadcast(&f, 1);
    hear_handover(&f, 2);
    reach_the_successor(&f, 6);
    receive(&f, ZAB_SNAP, 0x40000000a);
    int let_go = find(&f, ZAB_DO_SERVE);
    assert_true(let_go >= 0);
    assert_false(f.z.actions[let_go].on);
    assert_true(let_go < find(&f, ZAB_DO_SNAP_LOAD));
    fini(&f);
}

/* Its clients are alive, but no leader hears of it. */
static void test_ZAB_19_W3_a_learner_that_nobody_leads_lets_its_clients_go(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_broadcast(&f, 1);
    int64_t told_ms = f.now_ms;
    hear_handover(&f, 2);
    reach_the_successor(&f, 6);
    assert_int_equal(zab_deadline_ms(&f.z), told_ms + SYNC_TICKS * TICK_MS);
    tick(&f, SYNC_TICKS * TICK_MS - 1);
    assert_int_equal(find(&f, ZAB_DO_SERVE), -1);
    tick(&f, 1);
    assert_false(f.z.actions[find(&f, ZAB_DO_SERVE)].on);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    fini(&f);
}

/* No step came between the end of the time and UPTODATE: the server was paused, or both fell into one millisecond. */
static void test_ZAB_19_a_learner_that_is_led_late_serves(void **state)
{
    (void)state;
    for (int64_t late_ms = 0; late_ms <= TICK_MS; late_ms += TICK_MS) {
        struct fixture f;
        follow_to_broadcast(&f, 1);
        int64_t told_ms = f.now_ms;
        hear_handover(&f, 2);
        reach_the_successor(&f, 6);
        receive(&f, ZAB_DIFF, 0x40000000a);
        receive(&f, ZAB_NEWLEADER, zxid_make(6, 0));
        f.now_ms = told_ms + SYNC_TICKS * TICK_MS + late_ms;
        receive(&f, ZAB_UPTODATE, -1);
        assert_true(f.z.actions[find(&f, ZAB_DO_SERVE)].on);
        assert_true(f.z.is_serving);
        resume(&f);
        assert_true(f.z.is_serving);
        fini(&f);
    }
}

/* What is synchronised may then come from the epoch in between, and be on one disk only. */
static void test_ZAB_19_a_learner_that_missed_an_epoch_lets_its_clients_go(void **state)
{
    (void)state;
    for (int64_t epoch = 6; epoch <= 7; epoch++) {
        struct fixture f;
        follow_to_broadcast(&f, 1);
        hear_handover(&f, 2);
        reach_the_successor(&f, epoch);
        assert_true(sends(&f, ZAB_ACKEPOCH));
        assert_int_equal(find(&f, ZAB_DO_SERVE) >= 0, epoch == 7);
        fini(&f);
    }
}

/* As if it had proposed and delivered all but the last zxid, which is never used. */
static void use_up_the_epoch(struct fixture *f)
{
    f->z.leader.next_zxid = zxid_make(5, ZXID_COUNTER_MAX);
    history_reset(&f->z.history, f->z.leader.next_zxid - 1);
}

static void test_E8_the_leader_goes_on_in_a_new_epoch(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_ours(&f);
    use_up_the_epoch(&f);
    propose(&f, 1);
    assert_false(sends(&f, ZAB_PROPOSAL));
    assert_int_equal(find(&f, ZAB_DO_LOG_APPEND), -1);
    assert_true(sent(&f, ZAB_HANDOVER, &p) >= 0);
    assert_memory_equal(p.data.data, "\0\0\0\0\0\0\0\3", 8);
    join_ours(&f, -2, 1, 5); /* it is back before we know that its old link is gone */
    assert_int_equal(f.z.role, STATE_LEADING);
    assert_true(sent(&f, ZAB_LEADERINFO, &p) >= 0);
    assert_int_equal(p.zxid, zxid_make(6, 0));
    ack_epoch(&f, -2, 5, f.z.history.logged_zxid);
    receive_from(&f, -2, ZAB_ACK, zxid_make(6, 0), SLICE_NULL);
    assert_true(find(&f, ZAB_DO_SERVE) >= 0);
    resume(&f);
    assert_true(sent(&f, ZAB_PROPOSAL, &p) >= 0);
    assert_int_equal(p.zxid, zxid_make(6, 1));
    fini(&f);
}

static void test_E8_without_a_quorum_of_ours_there_is_an_election(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    use_up_the_epoch(&f);
    commit_all(&f);
    propose(&f, 1);
    assert_false(sends(&f, ZAB_PROPOSAL));
    assert_int_equal(f.z.role, STATE_LOOKING);
    assert_int_equal(f.z.election.proposal.leader, 3);
    fini(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ZAB_19_H1_nobody_is_told_before_all_is_committed),
        cmocka_unit_test(test_ZAB_19_H4_the_log_of_apaches_server_is_waited_for),
        cmocka_unit_test(test_ZAB_19_H4_so_is_what_it_has_got_when_it_came),
        cmocka_unit_test(test_ZAB_19_a_learner_on_its_way_in_is_waited_for),
        cmocka_unit_test(test_ZAB_19_a_follower_that_was_sent_the_tree_may_lead),
        cmocka_unit_test(test_ZAB_19_a_leader_that_ends_is_let_go_when_it_is_not_needed),
        cmocka_unit_test(test_ZAB_19_who_ends_is_let_go_when_there_is_a_quorum_without_it),
        cmocka_unit_test(test_ZAB_19_H2_what_was_held_goes_to_the_new_leader_once),
        cmocka_unit_test(test_ZAB_19_H3_what_was_proposed_is_not_sent_again),
        cmocka_unit_test(test_ZAB_19_the_follower_that_is_named_leads),
        cmocka_unit_test(test_W4_ZAB_19_the_next_leader_hears_what_was_called_expired),
        cmocka_unit_test(test_W4_ZAB_19_what_was_called_expired_never_comes_to_be),
        cmocka_unit_test(test_W6_ZAB_19_the_next_leader_knows_where_a_session_has_gone),
        cmocka_unit_test(test_ZAB_19_an_unknown_successor_is_an_election),
        cmocka_unit_test(test_ZAB_19_without_a_quorum_of_ours_there_is_an_election),
        cmocka_unit_test(test_ZAB_19_a_learner_that_needs_another_tree_lets_its_clients_go),
        cmocka_unit_test(test_ZAB_19_W3_a_learner_that_nobody_leads_lets_its_clients_go),
        cmocka_unit_test(test_ZAB_19_a_learner_that_is_led_late_serves),
        cmocka_unit_test(test_ZAB_19_a_learner_that_missed_an_epoch_lets_its_clients_go),
        cmocka_unit_test(test_E8_the_leader_goes_on_in_a_new_epoch),
        cmocka_unit_test(test_E8_without_a_quorum_of_ours_there_is_an_election),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
