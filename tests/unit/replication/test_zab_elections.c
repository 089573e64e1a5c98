/* SPDX-License-Identifier: Apache-2.0 */
/* The rules that end a stalled election (E10 to E12), and the waits that must stay (E13 to E15). */
#include "tests/unit/zab_world.h"

enum { SYNC_MS = SYNC_TICKS * TICK_MS, FINALIZE_MS = 200, LONG_TICKS = 300 };

#define LAST_ZXID 0x40000000a

static const struct zab_start without_txn = { 0 };

static void hear_vote(struct fixture *f, int64_t from, int64_t leader, int64_t round)
{
    const struct zab *z = &f->z;
    hear(f, from,
         (struct notification){ STATE_LOOKING, leader, z->history.logged_zxid, round,
                                z->current_epoch, 0, SLICE_NULL });
}

static void lengthen_limits(struct fixture *f)
{
    f->z.config.sync_limit_ticks = LONG_TICKS;
    f->z.config.init_limit_ticks = 2 * LONG_TICKS;
}

/* ---- a learner that is connecting ------------------------------------------------------------ */

/* Server 1 elects server 3 in round 2, and dials it. */
static void elect_the_third(struct fixture *f)
{
    init(f, 1, at_4_10);
    lengthen_limits(f);
    hear_vote(f, 3, 3, 2);
    tick(f, FINALIZE_MS);
    assert_int_equal(f->z.role, STATE_FOLLOWING);
    f->link = f->z.learner.link;
}

static void test_E10_a_connecting_learner_looks_when_its_leader_votes_in_a_later_round(void **state)
{
    (void)state;
    static const struct {
        int64_t from;
        int64_t round;
        bool is_connected;
        enum server_state role;
    } cases[] = {
        { 3, 3, false, STATE_LOOKING },   { 3, 2, false, STATE_FOLLOWING },
        { 3, 1, false, STATE_FOLLOWING }, { 2, 3, false, STATE_FOLLOWING },
        { 3, 3, true, STATE_FOLLOWING },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        elect_the_third(&f);
        if (cases[i].is_connected) {
            step(&f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f.link });
        }
        hear_vote(&f, cases[i].from, 3, cases[i].round);
        assert_int_equal(f.z.role, cases[i].role);
        fini(&f);
    }
}

/* A new connection repeats the sender's last vote, which can be older than a hand-over. */
static void test_nobody_follows_a_leader_that_has_handed_over(void **state)
{
    (void)state;
    for (int has_handed_over = 0; has_handed_over <= 1; has_handed_over++) {
        struct fixture f;
        init(&f, 1, at_4_10);
        int64_t round = f.z.election.logical_clock;
        hear(&f, 3, (struct notification){ STATE_LEADING, 3, LAST_ZXID, round, 4, 0, SLICE_NULL });
        if (has_handed_over) {
            hear(&f, 3,
                 (struct notification){ STATE_FOLLOWING, 1, LAST_ZXID, round + 1, 4, 0,
                                        SLICE_NULL });
        }
        hear(&f, 2,
             (struct notification){ STATE_FOLLOWING, 3, LAST_ZXID, round, 4, 0, SLICE_NULL });
        assert_int_equal(f.z.role, has_handed_over ? STATE_LOOKING : STATE_FOLLOWING);
        fini(&f);
    }
}

/* If the learner passed that round, the elected server would follow it into the next one, and that
 * vote would make the other learners look again. */
static void test_E10_the_learner_joins_the_round_and_counts_no_failure(void **state)
{
    (void)state;
    struct fixture f;
    elect_the_third(&f);
    hear_vote(&f, 3, 3, 3);
    assert_int_equal(f.z.election.logical_clock, 3);
    assert_int_equal(f.z.short_roles, 0);
    tick(&f, FINALIZE_MS);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    fini(&f);
}

/* A winner that cannot open its quorum port steps down at once, and wins again. Only a learner
 * that keeps dialling reaches its deadline, and then votes for another server. */
static void test_E10_a_winner_that_keeps_stepping_down_is_given_up(void **state)
{
    (void)state;
    struct fixture f;
    elect_the_third(&f);
    int64_t round = 3;
    for (; f.z.election.avoided_sid != 3 && round < 3 * LONG_TICKS; round++) {
        hear_vote(&f, 3, 3, round);
        tick(&f, FINALIZE_MS + TICK_MS);
    }
    assert_int_equal(f.z.election.avoided_sid, 3);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

/* The winner steps down because its voters have given it up, and then votes low. If it has the last
 * copy of a write, each further moment of dialling is a chance to keep that write. */
static void test_E10_does_not_apply_after_the_learner_has_timed_out(void **state)
{
    (void)state;
    struct fixture f;
    elect_the_third(&f);
    tick(&f, LONG_TICKS * TICK_MS);
    assert_int_equal(f.z.role, STATE_LOOKING);
    int64_t round = f.z.election.logical_clock;
    hear_vote(&f, 3, 3, round);
    hear_vote(&f, 3, 3, round + 1);
    tick(&f, FINALIZE_MS);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    hear_vote(&f, 3, 3, round + 2);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    fini(&f);
}

/* A winner votes with zxid 0 after another voter has failed to reach it. If this learner voted
 * again at once, the voters would also give the winner up sooner, perhaps before its port
 * has opened. */
static void test_E10_does_not_apply_to_a_winner_that_votes_low(void **state)
{
    (void)state;
    struct fixture f;
    elect_the_third(&f);
    hear(&f, 3, (struct notification){ STATE_LOOKING, 3, 0, 3, f.z.current_epoch, 0, SLICE_NULL });
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    fini(&f);
}

/* If this learner voted again at once, the emptied winner would elect it, although it may lack
 * writes that the winner had. While the learner dials, a server with those writes can return. */
static void test_E10_does_not_apply_to_a_winner_with_an_emptied_disk(void **state)
{
    (void)state;
    struct fixture f;
    elect_the_third(&f);
    hear(&f, 3, (struct notification){ STATE_LOOKING, 3, 0, 3, 0, 0, SLICE_NULL });
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    fini(&f);
}

/* This winner was elected with zxid 0, so the loss of its disk does not lower its zxid. */
static void test_E10_does_not_apply_to_a_winner_that_voted_low_and_was_emptied(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, 1, at_4_10);
    lengthen_limits(&f);
    hear(&f, 3, (struct notification){ STATE_LOOKING, 3, 0, 2, 5, 0, SLICE_NULL });
    tick(&f, FINALIZE_MS);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    hear(&f, 3, (struct notification){ STATE_LOOKING, 3, 0, 3, 0, 0, SLICE_NULL });
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    fini(&f);
}

/* A learner without data may have lost writes that the winner lacks. In a new ensemble, the winner
 * has no data either. */
static void test_E10_applies_to_a_learner_without_data_only_in_a_new_ensemble(void **state)
{
    (void)state;
    static const struct {
        int64_t zxid;
        int64_t epoch;
        enum server_state role;
    } winners[] = { { LAST_ZXID, 4, STATE_FOLLOWING }, { 0, 0, STATE_LOOKING } };
    for (size_t i = 0; i < sizeof(winners) / sizeof(winners[0]); i++) {
        struct notification vote = { STATE_LOOKING,    3, winners[i].zxid, 2,
                                     winners[i].epoch, 0, SLICE_NULL };
        struct fixture f;
        init(&f, 1, without_txn);
        lengthen_limits(&f);
        hear(&f, 3, vote);
        tick(&f, FINALIZE_MS);
        assert_int_equal(f.z.role, STATE_FOLLOWING);
        vote.election_epoch++;
        hear(&f, 3, vote);
        assert_int_equal(f.z.role, winners[i].role);
        fini(&f);
    }
}

static void test_E13_a_learner_dials_until_sync_limit(void **state)
{
    (void)state;
    struct fixture f;
    elect_the_third(&f);
    for (int i = 1; i < LONG_TICKS; i++) {
        step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.z.learner.link });
        tick(&f, TICK_MS);
        assert_true(find(&f, ZAB_DO_CONNECT) >= 0);
    }
    tick(&f, TICK_MS);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

/* ---- a winner that nobody reaches ------------------------------------------------------------ */

/* Server 3 wins round 1 by the vote of the given server. */
static void win(struct fixture *f, int64_t voter)
{
    hear_vote(f, voter, 3, 1);
    tick(f, FINALIZE_MS);
    assert_int_equal(f->z.role, STATE_LEADING);
}

/* After syncLimit the voter begins round 3 with this zxid, and the winner steps down. */
static void be_given_up_by(struct fixture *f, int64_t voter, int64_t zxid)
{
    tick(f, SYNC_MS);
    hear(f, voter, (struct notification){ STATE_LOOKING, voter, zxid, 3, 0, 0, SLICE_NULL });
    assert_int_equal(f->z.role, STATE_LOOKING);
}

static void test_E11_a_winner_without_a_txn_votes_for_the_voter_that_gave_up(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, 3, without_txn);
    win(&f, 1);
    be_given_up_by(&f, 1, 0);
    hear_vote(&f, 1, 1, 3);
    tick(&f, FINALIZE_MS);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    assert_int_equal(f.z.learner.leader_sid, 1);
    fini(&f);
}

static void test_E11_the_vote_for_a_substitute_ends_after_sync_limit(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, 3, without_txn);
    win(&f, 1);
    be_given_up_by(&f, 1, 0);
    tick(&f, SYNC_MS - 1);
    assert_int_equal(f.z.election.proposal.leader, 1);
    tick(&f, 1);
    assert_int_equal(f.z.election.proposal.leader, 3);
    fini(&f);
}

static void test_E11_a_voter_that_cannot_lead_is_no_substitute(void **state)
{
    (void)state;
    enum flaw { WEIGHT_ZERO, NO_DATABASE, UNRESOLVED, FLAWS };
    for (enum flaw flaw = 0; flaw < FLAWS; flaw++) {
        struct fixture f;
        init(&f, 3, without_txn);
        win(&f, 1);
        if (flaw == WEIGHT_ZERO) {
            f.z.ensemble.active->servers[0].weight = 0;
        } else if (flaw == UNRESOLVED) {
            step(&f, (struct zab_event){ .type = ZAB_ON_MISSING, .missing = { 1, true } });
        }
        be_given_up_by(&f, 1, flaw == NO_DATABASE ? -1 : 0);
        assert_int_equal(f.z.election.proposal.leader, 3);
        fini(&f);
    }
}

/* The substitute would step down for a follower of a later epoch (E5), again and again. */
static void test_E11_a_substitute_must_show_an_epoch_as_late_as_the_winners(void **state)
{
    (void)state;
    static const struct {
        int64_t candidate;
        int64_t epoch;
        int64_t vote;
    } cases[] = { { 1, 1, 1 }, { 1, 0, 3 }, { 2, 1, 3 } };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        init(&f, 3, (struct zab_start){ .accepted_epoch = 1, .current_epoch = 1 });
        win(&f, 1);
        tick(&f, SYNC_MS);
        hear(&f, 1,
             (struct notification){ STATE_LOOKING, cases[i].candidate, 0, 3, cases[i].epoch, 0,
                                    SLICE_NULL });
        assert_int_equal(f.z.role, STATE_LOOKING);
        assert_int_equal(f.z.election.proposal.leader, cases[i].vote);
        fini(&f);
    }
}

static void test_E11_a_substitute_whose_name_stops_resolving_loses_the_vote(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, 3, without_txn);
    win(&f, 1);
    be_given_up_by(&f, 1, 0);
    step(&f, (struct zab_event){ .type = ZAB_ON_MISSING, .missing = { 1, true } });
    assert_int_equal(f.z.election.proposal.leader, 3);
    fini(&f);
}

static void test_E11_a_winner_with_a_txn_has_no_substitute(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, 3, at_4_10);
    win(&f, 1);
    be_given_up_by(&f, 1, 0);
    assert_int_equal(f.z.election.proposal.leader, 3);
    fini(&f);
}

static void test_E14_a_winner_keeps_its_claim_while_its_voter_dials(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, 3, at_4_10);
    lengthen_limits(&f);
    win(&f, 1);
    for (int i = 1; i < LONG_TICKS; i++) {
        tick(&f, TICK_MS);
        hear(&f, 2, (struct notification){ STATE_LOOKING, 2, 0, 1, 0, 0, SLICE_NULL });
        assert_int_equal(f.z.role, STATE_LEADING);
    }
    fini(&f);
}

/* Server 2 passes on the vote for server 3. It has left that round, so there is no quorum. */
static void test_E15_a_voter_keeps_a_candidate_that_gets_no_quorum(void **state)
{
    (void)state;
    struct fixture f;
    init(&f, 1, at_4_10);
    hear(&f, 2, (struct notification){ STATE_LOOKING, 3, LAST_ZXID + 1, 1, 4, 0, SLICE_NULL });
    hear_vote(&f, 2, 2, 1);
    for (int i = 0; i < LONG_TICKS; i++) {
        tick(&f, TICK_MS);
        assert_int_equal(f.z.role, STATE_LOOKING);
        assert_int_equal(f.z.election.proposal.leader, 3);
    }
    fini(&f);
}

/* ---- the reconnect pause --------------------------------------------------------------------- */

enum { MANY_ROLES = 20 };

/* Both other voters say that leader_sid leads. Returns whether server 1 dials it at once. */
static bool dials_at_once(struct fixture *f, int64_t leader_sid)
{
    for (int64_t sid = 2; sid <= 3; sid++) {
        enum server_state role = sid == leader_sid ? STATE_LEADING : STATE_FOLLOWING;
        hear(f, sid, (struct notification){ role, leader_sid, 0, 9, 1, 0, SLICE_NULL });
    }
    assert_int_equal(f->z.role, STATE_FOLLOWING);
    return find(f, ZAB_DO_CONNECT) >= 0;
}

/* Server 1 connects after its pause, serves in that epoch if it is not 0, and loses the link. */
static void end_role(struct fixture *f, int64_t epoch)
{
    if (f->z.learner.link == 0) {
        tick(f, f->z.learner.redial_at_ms - f->now_ms);
    }
    f->link = f->z.learner.link;
    step(f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f->link });
    if (epoch != 0) {
        receive(f, ZAB_LEADERINFO, zxid_make(epoch, 0));
        receive(f, ZAB_DIFF, LAST_ZXID);
        receive(f, ZAB_NEWLEADER, zxid_make(epoch, 0));
        receive(f, ZAB_UPTODATE, -1);
        assert_true(f->z.is_serving);
    }
    step(f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f->link });
    assert_int_equal(f->z.role, STATE_LOOKING);
}

static void test_E12_the_pause_starts_anew_only_after_serving_under_another_leader(void **state)
{
    (void)state;
    static const struct {
        bool has_served;
        bool does_leader_change;
        bool does_pause_grow;
    } cases[] = {
        { true, true, false },
        { true, false, true },
        { false, true, true },
        { false, false, true },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        bool has_paused = false;
        init(&f, 1, at_4_10);
        for (int role = 0; role < MANY_ROLES; role++) {
            bool is_other = cases[i].does_leader_change && role % 2 == 1;
            has_paused |= !dials_at_once(&f, is_other ? 2 : 3);
            end_role(&f, cases[i].has_served ? 5 + role : 0);
        }
        assert_int_equal(has_paused, cases[i].does_pause_grow);
        fini(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            test_E10_a_connecting_learner_looks_when_its_leader_votes_in_a_later_round),
        cmocka_unit_test(test_nobody_follows_a_leader_that_has_handed_over),
        cmocka_unit_test(test_E10_the_learner_joins_the_round_and_counts_no_failure),
        cmocka_unit_test(test_E10_a_winner_that_keeps_stepping_down_is_given_up),
        cmocka_unit_test(test_E10_does_not_apply_after_the_learner_has_timed_out),
        cmocka_unit_test(test_E10_does_not_apply_to_a_winner_that_votes_low),
        cmocka_unit_test(test_E10_does_not_apply_to_a_winner_with_an_emptied_disk),
        cmocka_unit_test(test_E10_does_not_apply_to_a_winner_that_voted_low_and_was_emptied),
        cmocka_unit_test(test_E10_applies_to_a_learner_without_data_only_in_a_new_ensemble),
        cmocka_unit_test(test_E11_a_winner_without_a_txn_votes_for_the_voter_that_gave_up),
        cmocka_unit_test(test_E11_the_vote_for_a_substitute_ends_after_sync_limit),
        cmocka_unit_test(test_E11_a_voter_that_cannot_lead_is_no_substitute),
        cmocka_unit_test(test_E11_a_substitute_must_show_an_epoch_as_late_as_the_winners),
        cmocka_unit_test(test_E11_a_substitute_whose_name_stops_resolving_loses_the_vote),
        cmocka_unit_test(test_E11_a_winner_with_a_txn_has_no_substitute),
        cmocka_unit_test(test_E12_the_pause_starts_anew_only_after_serving_under_another_leader),
        cmocka_unit_test(test_E13_a_learner_dials_until_sync_limit),
        cmocka_unit_test(test_E14_a_winner_keeps_its_claim_while_its_voter_dials),
        cmocka_unit_test(test_E15_a_voter_keeps_a_candidate_that_gets_no_quorum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
