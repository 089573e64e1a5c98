/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Those who do not keep the rules of replication, or are not members, do no harm to a leader or to a follower.
 */
#include "tests/unit/zab_world.h"

static void test_ZAB_20_nobody_writes_before_uptodate(void **state)
{
    (void)state;
    struct fixture f;
    static const int32_t types[] = { ZAB_REQUEST, ZAB_REVALIDATE, ZAB_PING };
    lead_to_broadcast(&f);
    for (int i = 0; i < 3; i++) {
        int64_t link = -10 - i;
        join(&f, link, 2, 4);
        receive_from(&f, link, types[i], 0,
                     (struct slice){ (const uint8_t *)"0123456789012345", 16 });
        assert_int_equal(find(&f, ZAB_DO_LOG_APPEND), -1);
        assert_true(find(&f, ZAB_DO_CLOSE) >= 0);
    }
    fini(&f);
}

/* Nobody counts on its promise, so nobody gives way to it. */
static void test_ZAB_20_no_leader_gives_way_to_one_without_a_vote(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    join(&f, -10, 99, 77);
    assert_int_equal(f.z.role, STATE_LEADING);
    assert_true(sends(&f, ZAB_LEADERINFO));
    join(&f, -11, 2, 77);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

static void test_ZAB_20_an_impossible_epoch_is_not_heard(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    join(&f, -10, 2, 0x7fffffff);
    assert_int_equal(f.z.role, STATE_LEADING);
    assert_true(find(&f, ZAB_DO_CLOSE) >= 0);
    fini(&f);
}

static void test_ZAB_20_an_impossible_round_is_not_heard(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, 3, at_4_10);
    hear(&f, 1,
         (struct notification){ STATE_LOOKING, 1, 0x40000000a, INT64_MAX, 4, 0, SLICE_NULL });
    assert_true(f.z.election.logical_clock < 10);
    fini(&f);
}

static void test_ZAB_20_a_time_out_below_zero_is_none(void **state)
{
    (void)state;
    struct fixture f;
    struct buf touched = BUF_EMPTY;
    lead_to_broadcast(&f);
    struct session *s = session_add(&f.sessions, 7, 1000, f.now_ms);
    put_long(&touched, 7);
    put_int(&touched, INT32_MIN);
    receive_from(&f, -1, ZAB_PING, 0, (struct slice){ touched.data, (int32_t)touched.len });
    assert_int_equal(s->expiry_tick, f.now_ms / TICK_MS + 1);
    buf_fini(&touched);
    fini(&f);
}

static void test_ZAB_20_what_is_no_txn_is_not_logged(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_sync(&f, 1);
    receive_from(&f, f.link, ZAB_PROPOSAL, 0x40000000b, slice_of_str("no txn"));
    assert_int_equal(find(&f, ZAB_DO_LOG_APPEND), -1);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

/* A leader that cannot keep us is not dialled without end. */
static void test_ZAB_12_who_fails_again_and_again_pauses(void **state)
{
    (void)state;
    struct fixture f;
    follow(&f, 1, at_4_10);
    int dials = 1;
    for (int64_t end_ms = f.now_ms + 10000; f.now_ms < end_ms; tick(&f, 1)) {
        if (f.z.role == STATE_LOOKING) {
            hear(&f, 2, (struct notification){ STATE_FOLLOWING, LEADER, 0, 9, 1, 0, SLICE_NULL });
            hear(&f, 3, (struct notification){ STATE_LEADING, LEADER, 0, 9, 1, 0, SLICE_NULL });
        }
        int at = find(&f, ZAB_DO_CONNECT);
        if (at >= 0) {
            dials++;
            f.link = f.z.actions[at].link;
            step(&f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f.link });
        } else if (f.z.learner.state == LEARNER_INFO && f.z.role == STATE_FOLLOWING) {
            step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
        }
    }
    assert_in_range(dials, 9, 40);
    fini(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ZAB_12_who_fails_again_and_again_pauses),
        cmocka_unit_test(test_ZAB_20_nobody_writes_before_uptodate),
        cmocka_unit_test(test_ZAB_20_no_leader_gives_way_to_one_without_a_vote),
        cmocka_unit_test(test_ZAB_20_an_impossible_epoch_is_not_heard),
        cmocka_unit_test(test_ZAB_20_an_impossible_round_is_not_heard),
        cmocka_unit_test(test_ZAB_20_a_time_out_below_zero_is_none),
        cmocka_unit_test(test_ZAB_20_what_is_no_txn_is_not_logged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
