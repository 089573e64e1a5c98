/* SPDX-License-Identifier: Apache-2.0 */
/* D6: a voter whose log has got shorter than a leader can have made it is named (ZAB-22). 3 leads 1, which is ours. */
#include "tests/unit/zab_world.h"

static void leave(struct fixture *f)
{
    step(f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -1 });
}

/* Epoch 5 is served, and 1 has acked its first two txns. */
static void lead_and_propose(struct fixture *f)
{
    lead_ours(f);
    propose(f, 1);
    propose(f, 2);
    log_synced(f);
    receive_from(f, -1, ZAB_ACK, 0x500000002, SLICE_NULL);
}

static void assert_told(const struct fixture *f, int64_t zxid)
{
    int at = find(f, ZAB_DO_TELL_GONE_BACK);
    assert_true(at >= 0);
    assert_int_equal(f->z.actions[at].sid, 1);
    assert_int_equal(f->z.actions[at].zxid, zxid);
    assert_int_equal(f->z.actions[at].until_zxid, 0x500000002);
}

static void test_D6_a_voter_that_has_gone_back_is_named(void **state)
{
    (void)state;
    static const struct {
        int64_t accepted_epoch;
        int64_t zxid;
        bool has_gone_back;
    } cases[] = {
        { 5, 0x500000002, false },
        { 5, 0x500000001, true },
        { 4, 0x40000000a, true },
        { 0, 0, true },   /* an empty disk that nobody has said to be one */
        { 0, -1, false }, /* zkserver initialize --join */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        lead_and_propose(&f);
        leave(&f);
        join_ours(&f, -2, 1, cases[i].accepted_epoch);
        ack_epoch(&f, -2, -1, cases[i].zxid);
        if (cases[i].has_gone_back) {
            assert_told(&f, cases[i].zxid);
        } else {
            assert_int_equal(find(&f, ZAB_DO_TELL_GONE_BACK), -1);
        }
        assert_int_equal(f.z.gone_back, cases[i].has_gone_back);
        fini(&f);
    }
}

/* Where it matters most: without that voter there was no quorum. */
static void test_D6_a_leader_remembers_over_an_election(void **state)
{
    (void)state;
    struct fixture f;
    lead_and_propose(&f);
    leave(&f);
    tick(&f, 2 * SYNC_TICKS * TICK_MS);
    assert_int_equal(f.z.role, STATE_LOOKING);
    int64_t round = f.z.election.logical_clock;
    hear(&f, 1, (struct notification){ STATE_LOOKING, 3, 0x500000002, round, 5, 0, SLICE_NULL });
    tick(&f, 300);
    assert_int_equal(f.z.role, STATE_LEADING);
    join_ours(&f, -2, 1, 4);
    ack_epoch(&f, -2, 4, 0x40000000a);
    assert_told(&f, 0x40000000a);
    fini(&f);
}

/* What it has acked may be cut off then. */
static void test_D6_a_log_that_a_leader_cuts_has_not_gone_back(void **state)
{
    (void)state;
    struct fixture f;
    lead_and_propose(&f);
    leave(&f);
    join_ours(&f, -2, 1, 5);
    ack_epoch(&f, -2, -1, 0x500000002); /* it is synchronised, and lost meanwhile */
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -2 });
    join_ours(&f, -3, 1, 5);
    ack_epoch(&f, -3, -1, 0x500000001);
    assert_int_equal(find(&f, ZAB_DO_TELL_GONE_BACK), -1);
    fini(&f);

    lead_and_propose(&f);
    leave(&f);
    tick(&f, 2 * SYNC_TICKS * TICK_MS);
    int64_t round = f.z.election.logical_clock;
    hear(&f, 1, (struct notification){ STATE_LOOKING, 3, 0x500000002, round, 5, 0, SLICE_NULL });
    tick(&f, 300);
    join_ours(&f, -2, 1, 6); /* another leader has begun an epoch meanwhile */
    ack_epoch(&f, -2, 5, 0x500000001);
    assert_int_equal(find(&f, ZAB_DO_TELL_GONE_BACK), -1);
    fini(&f);
}

static void test_D6_an_apache_server_may_name_less(void **state)
{
    (void)state;
    struct fixture f;
    lead_and_propose(&f);
    leave(&f);
    join(&f, -2, 1, 5);
    ack_epoch(&f, -2, -1, 0x500000001);
    assert_int_equal(find(&f, ZAB_DO_TELL_GONE_BACK), -1);
    fini(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_D6_a_voter_that_has_gone_back_is_named),
        cmocka_unit_test(test_D6_a_leader_remembers_over_an_election),
        cmocka_unit_test(test_D6_a_log_that_a_leader_cuts_has_not_gone_back),
        cmocka_unit_test(test_D6_an_apache_server_may_name_less),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
