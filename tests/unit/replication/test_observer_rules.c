/* SPDX-License-Identifier: Apache-2.0 */
/* ZAB-16: what an observer does, and what its leader does with it. */
#include "tests/unit/zab_world.h"

enum { OBSERVER = 4 };

/* ---- as the observer ------------------------------------------------------------------------- */

static void test_ZAB_16_an_observer_asks_who_leads_with_the_smallest_vote(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, OBSERVER, at_4_10);
    int64_t asked = 0;
    for (int32_t i = 0; i < f.z.action_count; i++) {
        const struct zab_action *a = &f.z.actions[i];
        struct notification n;
        struct slice bytes = zab_action_bytes(&f.z, a);
        assert_int_equal(a->type, ZAB_DO_SEND_VOTE);
        assert_true(notification_decode(bytes.data, slice_size(bytes), &n));
        assert_int_equal(n.leader, INT64_MIN);
        assert_int_equal(n.zxid, INT64_MIN);
        assert_int_equal(n.peer_epoch, INT64_MIN);
        asked = asked * 10 + a->sid;
    }
    assert_int_equal(asked, 123);
    fini(&f);
}

static void test_ZAB_16_an_observer_follows_only_whom_a_quorum_follows(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, OBSERVER, at_4_10);
    hear(&f, 3, (struct notification){ STATE_LEADING, LEADER, 0, 9, 1, 0, SLICE_NULL });
    assert_int_equal(f.z.role, STATE_LOOKING);
    hear(&f, 2, (struct notification){ STATE_FOLLOWING, LEADER, 0, 9, 1, 0, SLICE_NULL });
    assert_int_equal(f.z.role, STATE_OBSERVING);
    fini(&f);
}

static void test_ZAB_16_an_observer_says_that_it_is_one(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow(&f, OBSERVER, at_4_10);
    assert_true(sent(&f, ZAB_OBSERVERINFO, &p) >= 0);
    assert_int_equal(p.zxid, zxid_make(4, 0));
    assert_false(sends(&f, ZAB_FOLLOWERINFO));
    fini(&f);
}

/* A vote of it is worth nothing, so nothing hangs on what it has promised. */
static void test_ZAB_16_an_observer_follows_a_lower_epoch_too(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    follow(&f, OBSERVER, (struct zab_start){ 0x40000000a, 6, 4, NULL, 0x40000000a, 0, false });
    receive(&f, ZAB_LEADERINFO, zxid_make(5, 0));
    assert_true(sent(&f, ZAB_ACKEPOCH, &p) >= 0);
    assert_int_equal(p.zxid, 0x40000000a);
    assert_int_equal(f.z.accepted_epoch, 6);
    fini(&f);
}

static void test_ZAB_16_an_inform_is_committed_logged_and_not_acked(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_broadcast(&f, OBSERVER);
    receive_txn(&f, ZAB_INFORM, 0x500000001);
    assert_true(find(&f, ZAB_DO_LOG_APPEND) >= 0);
    assert_int_equal(find(&f, ZAB_DO_DELIVER), -1); /* S13 */
    log_synced(&f);
    int at = find(&f, ZAB_DO_DELIVER);
    assert_true(at >= 0);
    assert_int_equal(f.z.actions[at].proposal->zxid, 0x500000001);
    assert_false(sends(&f, ZAB_ACK));
    fini(&f);
}

/* S4 */
static void test_ZAB_16_a_gap_between_informs_is_refused(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_broadcast(&f, OBSERVER);
    receive_txn(&f, ZAB_INFORM, 0x500000002);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

/* ---- as its leader, 3 of 1 and 2 ------------------------------------------------------------- */

static void test_ZAB_16_an_observer_is_no_part_of_a_quorum(void **state)
{
    (void)state;
    struct fixture f;
    lead(&f);
    join_as(&f, ZAB_OBSERVERINFO, -4, OBSERVER, 4);
    assert_false(sends(&f, ZAB_LEADERINFO)); /* it does not fix the epoch, */
    join(&f, -1, 1, 4);
    assert_true(sends(&f, ZAB_LEADERINFO));
    ack_epoch(&f, -4, 4, 0x40000000a);
    assert_false(sends(&f, ZAB_NEWLEADER)); /* nor accept it for others, */
    ack_epoch(&f, -1, 4, 0x40000000a);
    assert_true(sends(&f, ZAB_NEWLEADER));
    receive_from(&f, -4, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    assert_int_equal(find(&f, ZAB_DO_SERVE), -1); /* nor make the history theirs, */
    receive_from(&f, -1, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    assert_true(find(&f, ZAB_DO_SERVE) >= 0);
    propose(&f, 1);
    log_synced(&f);
    receive_from(&f, -4, ZAB_ACK, 0x500000001, SLICE_NULL);
    assert_int_equal(find(&f, ZAB_DO_DELIVER), -1); /* nor commit, */
    receive_from(&f, -1, ZAB_ACK, 0x500000001, SLICE_NULL);
    assert_true(find(&f, ZAB_DO_DELIVER) >= 0);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -1 });
    tick(&f, TICK_MS);
    assert_int_equal(f.z.role, STATE_LOOKING); /* nor keep a leader */
    fini(&f);
}

static void test_ZAB_16_an_observer_ahead_does_not_make_a_leader_step_aside(void **state)
{
    (void)state;
    struct fixture f;
    lead(&f);
    join_as(&f, ZAB_OBSERVERINFO, -4, OBSERVER, 9);
    join(&f, -1, 1, 4);
    int64_t epoch = f.z.leader.epoch;
    assert_int_equal(epoch, 10); /* above all that any learner has accepted */
    ack_epoch(&f, -4, 9, 0x90000000a);
    assert_int_equal(f.z.role, STATE_LEADING);
    fini(&f);
}

static void test_ZAB_16_an_observer_hears_of_what_is_committed_only(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_to_broadcast(&f);
    propose(&f, 1); /* outstanding when it comes */
    join_as(&f, ZAB_OBSERVERINFO, -4, OBSERVER, 5);
    ack_epoch(&f, -4, 5, 0x40000000a);
    assert_true(sends(&f, ZAB_NEWLEADER));
    assert_false(sends(&f, ZAB_PROPOSAL));
    assert_false(sends(&f, ZAB_INFORM));
    receive_from(&f, -4, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    log_synced(&f);
    receive_from(&f, -1, ZAB_ACK, 0x500000001, SLICE_NULL);
    int at = sent(&f, ZAB_INFORM, &p);
    assert_true(at >= 0);
    assert_int_equal(f.z.actions[at].link, -4);
    assert_int_equal(p.zxid, 0x500000001);
    assert_true(p.data.len > 0);
    for (int i = 0; i < f.z.action_count; i++) {
        bool is_commit = decode(&f, i, &p) && p.type == ZAB_COMMIT;
        assert_false(is_commit && f.z.actions[i].link == -4);
    }
    fini(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ZAB_16_an_observer_asks_who_leads_with_the_smallest_vote),
        cmocka_unit_test(test_ZAB_16_an_observer_follows_only_whom_a_quorum_follows),
        cmocka_unit_test(test_ZAB_16_an_observer_says_that_it_is_one),
        cmocka_unit_test(test_ZAB_16_an_observer_follows_a_lower_epoch_too),
        cmocka_unit_test(test_ZAB_16_an_inform_is_committed_logged_and_not_acked),
        cmocka_unit_test(test_ZAB_16_a_gap_between_informs_is_refused),
        cmocka_unit_test(test_ZAB_16_an_observer_is_no_part_of_a_quorum),
        cmocka_unit_test(test_ZAB_16_an_observer_ahead_does_not_make_a_leader_step_aside),
        cmocka_unit_test(test_ZAB_16_an_observer_hears_of_what_is_committed_only),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
