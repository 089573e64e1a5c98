/* SPDX-License-Identifier: Apache-2.0 */
/* When a silent leader is left (ZAB-24), and how long a server counts as in contact (K5). */
#include "tests/unit/zab_world.h"

#include "server/core/move.h"

enum { BEAT_MS = 10, PATIENCE_BEATS = 5, DISTURBANCE_BEATS = 20, SESSION_MS = 600 };

static const char lost[] = "\n#lost=1,5,0";
static const char asks[] = "\n#lost=1,5,1";

static void beats(struct fixture *f, int count)
{
    for (int i = 0; i < count; i++) {
        tick(f, BEAT_MS);
    }
}

/* ---- a learner ------------------------------------------------------------------------------- */

/* Joins leader 3 in epoch 5, whose first PULSE has this zxid. */
static void join_leader(struct fixture *f, int64_t pulse)
{
    follow_again(f);
    receive(f, ZAB_LEADERINFO, zxid_make(5, 0));
    receive(f, ZAB_DIFF, at_4_10.last_zxid);
    receive(f, ZAB_NEWLEADER, zxid_make(5, 0));
    receive(f, ZAB_PULSE, pulse);
    receive(f, ZAB_UPTODATE, -1);
}

static void follow_with(struct fixture *f, int64_t sid, int64_t pulse)
{
    init(f, sid, at_4_10);
    f->z.config.beat_ms = BEAT_MS;
    join_leader(f, pulse);
}

static void hear_with(struct fixture *f, int64_t from, const char *line)
{
    const struct notification n = { STATE_FOLLOWING,   LEADER, 0, 9, 5, NOTIFICATION_VERSION,
                                    slice_of_str(line) };
    step(f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { from, &n } });
}

static bool votes_with(const struct fixture *f, const char *text)
{
    return find(f, ZAB_DO_SEND_VOTE) >= 0 &&
           memmem(f->z.bytes.data, f->z.bytes.len, text, strlen(text)) != NULL;
}

/* Returns after how many beats of silence it leaves, if 2 has lost the leader all the time. */
static int beats_until_it_leaves(struct fixture *f)
{
    int count = 0;
    for (; f->z.role != STATE_LOOKING; count++) {
        hear_with(f, 2, lost);
        beats(f, 1);
    }
    return count;
}

static void test_P1_a_learner_leaves_a_leader_that_a_quorum_has_lost(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    assert_int_equal(beats_until_it_leaves(&f), PATIENCE_BEATS + 1);
    assert_true(find(&f, ZAB_DO_RECESS) >= 0);
    assert_true(votes_with(&f, lost));
    fini(&f);
}

static void test_P2_a_learner_alone_only_asks(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    hear_with(&f, 2, lost); /* too long ago */
    beats(&f, 20);
    assert_true(votes_with(&f, asks));
    assert_true(contact_is_adrift(&f.z));
    hear_with(&f, 2, "");              /* it has restarted */
    hear_with(&f, 2, "\n#lost=1,4,0"); /* another leader */
    hear_with(&f, 4, lost);            /* an observer */
    assert_int_equal(f.z.role, STATE_FOLLOWING);

    receive(&f, ZAB_PULSE, f.now_ms);
    assert_false(contact_is_adrift(&f.z));
    hear_with(&f, 2, asks);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    assert_int_equal(find(&f, ZAB_DO_SEND_VOTE), -1);
    fini(&f);
}

static void test_P2_an_observer_needs_a_quorum_of_the_voters(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 4, PULSE_BEAT);
    beats(&f, PATIENCE_BEATS + 1);
    hear_with(&f, 1, lost);
    assert_int_equal(f.z.role, STATE_OBSERVING);
    hear_with(&f, 2, lost);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

static void test_P2_a_server_that_has_reloaded_is_no_witness(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    step(&f, (struct zab_event){ .type = ZAB_ON_DISK_FAILED });
    assert_int_equal(find(&f, ZAB_DO_RECESS), -1);
    step(&f, (struct zab_event){ .type = ZAB_ON_RELOADED });
    assert_true(find(&f, ZAB_DO_SEND_VOTE) >= 0);
    assert_false(votes_with(&f, "#lost"));
    fini(&f);
}

static void test_ZAB_24_own_pauses_and_partial_packets_are_no_silence(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    tick(&f, 20 * BEAT_MS);
    for (int i = 0; i < 8; i++) {
        hear_with(&f, 2, lost);
        beats(&f, 3);
        step(&f, (struct zab_event){ .type = ZAB_ON_BYTES, .link = f.link });
    }
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    fini(&f);
}

static void test_ZAB_24_patience_follows_sync_limit_and_doubles(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    f.z.config.sync_limit_ticks = 8;
    const int patience[] = { 8, 8, 16, 32 };
    for (int i = 0; i < 4; i++) {
        assert_in_range(beats_until_it_leaves(&f), patience[i], patience[i] + 1);
        join_leader(&f, PULSE_BEAT);
    }
    for (int i = 0; i < 9; i++) {
        f.now_ms += TICK_MS;
        receive(&f, ZAB_PULSE, f.now_ms);
    }
    assert_int_equal(beats_until_it_leaves(&f), 8 + 1);
    fini(&f);
}

static void test_P4_slow_syncs_raise_the_patience_but_one_stall_does_not(void **state)
{
    (void)state;
    for (int slow_count = 1; slow_count <= ELECTION_COST_SAMPLES; slow_count++) {
        struct fixture f;
        follow_with(&f, 1, PULSE_BEAT);
        f.z.config.sync_limit_ticks = 8;
        for (int i = 0; i < slow_count; i++) {
            election_cost_add_sample(&f.z.pulse.cost, DELAY_LOG_SYNC, BEAT_MS);
        }
        int patience = slow_count == ELECTION_COST_SAMPLES ? DISTURBANCE_BEATS + 12 : 8;
        assert_in_range(beats_until_it_leaves(&f), patience, patience + 1);
        fini(&f);
    }
}

static void test_P4_only_a_costly_election_raises_the_patience(void **state)
{
    (void)state;
    static const struct {
        int64_t data_dir_ms;
        int64_t round_trip_ms;
        int patience;
    } cases[] = {
        { 2, 0, PATIENCE_BEATS },        { 0, 3, PATIENCE_BEATS },
        { 3, 0, DISTURBANCE_BEATS + 3 }, { 0, 4, DISTURBANCE_BEATS + 3 },
        { 2, 1, DISTURBANCE_BEATS + 3 }, { 5, 5, DISTURBANCE_BEATS + 10 },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct fixture f;
        follow_with(&f, 1, PULSE_BEAT);
        election_cost_add_sample(&f.z.pulse.cost, DELAY_DATA_DIR_SYNC, cases[i].data_dir_ms);
        receive(&f, ZAB_PULSE, f.now_ms - cases[i].round_trip_ms);
        receive(&f, ZAB_PULSE, f.now_ms - 500); /* A single late confirmation does not count. */
        assert_in_range(beats_until_it_leaves(&f), cases[i].patience, cases[i].patience + 1);
        fini(&f);
    }
}

/* The leader's own vote stands in for the further followers of a larger ensemble. */
static void test_P4_a_patient_learner_leaves_with_a_quorum_of_others(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    election_cost_add_sample(&f.z.pulse.cost, DELAY_DATA_DIR_SYNC, BEAT_MS);
    beats(&f, PATIENCE_BEATS + 1);
    hear_with(&f, 2, lost);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    hear_with(&f, LEADER, lost);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

static void test_ZAB_24_without_the_pulse_a_learner_waits_for_sync_limit(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    receive(&f, ZAB_PULSE, PULSE_OFF);
    assert_int_equal(beats_until_it_leaves(&f), SYNC_TICKS * TICK_MS / BEAT_MS);
    assert_int_equal(find(&f, ZAB_DO_RECESS), -1);
    fini(&f);
}

static void test_ZAB_24_a_link_that_a_proxy_closes_is_dialled_again_for_a_while(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
    follow_again(&f);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
    beats(&f, 1);
    assert_true(find(&f, ZAB_DO_CONNECT) >= 0);
    beats(&f, 3);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

/* ---- after a learner has left ---------------------------------------------------------------- */

enum { OLD_ROUND = 9, NEW_ROUND = OLD_ROUND + 2, WINNER_BEATS = 10 };

static void hear_in_epoch_5(struct fixture *f, int64_t from, enum server_state state,
                            int64_t leader, int64_t round, const char *line)
{
    const struct notification n = {
        state, leader, at_4_10.last_zxid, round, 5, NOTIFICATION_VERSION, slice_of_str(line)
    };
    step(f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { from, &n } });
}

/* Servers 1 and 2 leave their silent leader, and elect 2. This is the one with that sid. */
static void elect_the_second(struct fixture *f, int64_t sid)
{
    follow_with(f, sid, PULSE_BEAT);
    beats(f, PATIENCE_BEATS + 1);
    hear_with(f, 3 - sid, asks);
    hear_in_epoch_5(f, 3 - sid, STATE_LOOKING, 2, NEW_ROUND, lost);
    assert_int_equal(f->z.role, sid == 2 ? STATE_LEADING : STATE_FOLLOWING);
    assert_int_equal(f->z.election.current.leader, 2);
    f->link = f->z.learner.link;
}

static void test_E16_a_witness_does_not_back_the_leader_that_it_misses(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    beats(&f, PATIENCE_BEATS + 1);
    hear_with(&f, 2, asks);
    hear_in_epoch_5(&f, LEADER, STATE_LEADING, LEADER, OLD_ROUND, "");
    assert_int_equal(f.z.role, STATE_LOOKING);
    hear_with(&f, 2, ""); /* The leader's beat has reached it after all. */
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    assert_true(find(&f, ZAB_DO_SEND_VOTE) >= 0);
    fini(&f);
}

static void test_E16_a_settled_vote_ends_when_its_sender_looks(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
    hear_in_epoch_5(&f, LEADER, STATE_LEADING, LEADER, OLD_ROUND, "");
    hear_in_epoch_5(&f, LEADER, STATE_LOOKING, LEADER, OLD_ROUND + 1, "");
    hear_with(&f, 2, "");
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

static void test_E16_an_election_is_void_if_the_other_voter_goes_back(void **state)
{
    (void)state;
    for (int64_t sid = 1; sid <= 2; sid++) {
        struct fixture f;
        elect_the_second(&f, sid);
        hear_in_epoch_5(&f, 3 - sid, STATE_FOLLOWING, LEADER, OLD_ROUND, lost);
        assert_int_equal(f.z.role, STATE_LOOKING);
        fini(&f);
    }
}

static void test_E16_a_candidate_that_follows_another_server_loses_its_votes(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
    f.z.election.absent_sid = -1; /* Otherwise two votes would end the election at once. */
    hear_in_epoch_5(&f, 2, STATE_LOOKING, 2, NEW_ROUND, "");
    hear_with(&f, 2, "");
    tick(&f, 1000);
    assert_int_equal(f.z.role, STATE_LOOKING);
    assert_int_equal(f.z.election.proposal.leader, 1);
    fini(&f);
}

static void test_P3_a_stalled_election_ends_only_if_the_former_leader_has_all_txns(void **state)
{
    (void)state;
    static const struct {
        const char *line;
        enum server_state state;
        bool gives_up;
    } votes[] = {
        { lost, STATE_LOOKING, true },
        { "", STATE_LEADING, true },
        { "", STATE_LOOKING, true },    /* It has restarted, and has as much as the winner. */
        { "", STATE_FOLLOWING, false }, /* It has restarted, and does not say what it has. */
    };
    for (size_t i = 0; i < 2 * sizeof(votes) / sizeof(votes[0]); i++) {
        struct fixture f;
        elect_the_second(&f, i % 2 == 0 ? 1 : 2);
        if (f.z.role == STATE_FOLLOWING) {
            step(&f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f.link });
        }
        hear_in_epoch_5(&f, LEADER, votes[i / 2].state, LEADER, OLD_ROUND, votes[i / 2].line);
        beats(&f, WINNER_BEATS);
        assert_int_not_equal(f.z.role, STATE_LOOKING);
        beats(&f, 1);
        assert_int_equal(f.z.role == STATE_LOOKING, votes[i / 2].gives_up);
        fini(&f);
    }
}

static void test_P3_a_winner_with_the_only_copy_of_a_txn_is_awaited(void **state)
{
    (void)state;
    struct fixture f;
    elect_the_second(&f, 1);
    f.z.election.current.zxid++;
    hear_in_epoch_5(&f, LEADER, STATE_LOOKING, LEADER, 1, "");
    beats(&f, 2 * WINNER_BEATS);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    fini(&f);
}

static void test_P3_a_slow_winner_gets_ten_beats_for_each_answer(void **state)
{
    (void)state;
    struct fixture f;
    elect_the_second(&f, 1);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f.link });
    hear_in_epoch_5(&f, LEADER, STATE_LOOKING, LEADER, OLD_ROUND, lost);
    beats(&f, WINNER_BEATS);
    receive(&f, ZAB_LEADERINFO, zxid_make(6, 0));
    beats(&f, WINNER_BEATS);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    beats(&f, 1);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

static void test_E17_leaders_that_a_quorum_loses_do_not_delay_a_learner(void **state)
{
    (void)state;
    struct fixture f;
    follow_with(&f, 1, PULSE_BEAT);
    f.z.short_roles = 20;
    beats_until_it_leaves(&f);
    follow_again(&f);
    fini(&f);
}

static void test_E17_leading_ends_the_pause_between_attempts(void **state)
{
    (void)state;
    struct fixture f;
    lead(&f);
    f.z.short_roles = 20;
    join(&f, -1, 1, 4);
    ack_epoch(&f, -1, 4, at_4_10.last_zxid);
    receive_from(&f, -1, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    assert_int_equal(f.z.short_roles, 0);
    fini(&f);
}

/* ---- contact --------------------------------------------------------------------------------- */

static void test_K5_hearing_the_leader_is_no_contact(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet report;
    follow_with(&f, 1, PULSE_BEAT);
    beats(&f, 1);
    receive(&f, ZAB_PING, 0);
    assert_true(sent(&f, ZAB_PULSE, &report) > sent(&f, ZAB_PING, &(struct quorum_packet){ 0 }));
    receive(&f, ZAB_PULSE, report.zxid);
    while (!contact_is_lost(&f.z) || !contact_endangers(&f.z, SESSION_MS)) {
        beats(&f, 1);
        receive(&f, ZAB_PING, 0);
    }
    assert_int_equal(f.now_ms - report.zxid, SESSION_MS / 2 + TICK_MS / 2);
    receive(&f, ZAB_PULSE, f.now_ms);
    assert_false(contact_is_lost(&f.z));

    tick(&f, 4 * TICK_MS); /* its own pause */
    assert_true(contact_is_overdue(&f.z));
    assert_false(contact_is_lost(&f.z));
    fini(&f);
}

/* ---- the leader ------------------------------------------------------------------------------ */

/* Returns the zxid of the PULSE that the last step sends over the link, or INT64_MIN. */
static int64_t pulse_to(const struct fixture *f, int64_t link)
{
    struct quorum_packet p;
    for (int i = 0; i < f->z.action_count; i++) {
        if (decode(f, i, &p) && p.type == ZAB_PULSE && f->z.actions[i].link == link) {
            return p.zxid;
        }
    }
    return INT64_MIN;
}

/* It has the link -sid, and is sent its history. */
static void admit(struct fixture *f, int64_t sid, int32_t bits)
{
    join_with_bits(f, -sid, sid, 4, ZAB_UNDERSTANDS_HANDOVER | bits);
    ack_epoch(f, -sid, 4, at_4_10.last_zxid);
}

static void lead_with_pulse(struct fixture *f)
{
    lead(f);
    f->z.config.beat_ms = BEAT_MS;
    admit(f, 1, ZAB_TAKES_PULSE);
    receive_from(f, -1, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    struct quorum_packet p;
    assert_in_range(sent(f, ZAB_PULSE, &p), 0, sent(f, ZAB_UPTODATE, &p));
}

static void test_ZAB_24_the_pulse_is_off_while_a_learner_does_not_take_it(void **state)
{
    (void)state;
    struct fixture f;
    lead_with_pulse(&f);
    beats(&f, 1);
    assert_int_equal(pulse_to(&f, -1), PULSE_BEAT);
    admit(&f, 2, 0);
    assert_int_equal(pulse_to(&f, -1), PULSE_OFF);
    receive_from(&f, -2, ZAB_ACK, zxid_make(5, 0), SLICE_NULL);
    assert_false(sends(&f, ZAB_PULSE));
    beats(&f, 1);
    assert_false(sends(&f, ZAB_PULSE));
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -2 });
    tick(&f, TICK_MS / 2);
    assert_int_equal(pulse_to(&f, -1), PULSE_BEAT);
    fini(&f);
}

static void test_K5_a_leader_without_a_quorum_confirms_no_report(void **state)
{
    (void)state;
    struct fixture f;
    lead_with_pulse(&f);
    beats(&f, 1);
    int64_t pinged_ms = f.now_ms;
    receive_from(&f, -1, ZAB_PING, 0, SLICE_EMPTY);
    receive_from(&f, -1, ZAB_PULSE, 77, SLICE_NULL);
    assert_int_equal(pulse_to(&f, -1), 77);
    assert_false(contact_is_adrift(&f.z));

    while (!contact_is_lost(&f.z) || !contact_endangers(&f.z, SESSION_MS)) {
        beats(&f, 1);
    }
    assert_int_equal(f.now_ms - pinged_ms, 2 * SESSION_MS / 3 - BEAT_MS);
    assert_int_equal(f.z.role, STATE_LEADING);
    assert_true(contact_is_adrift(&f.z));
    receive_from(&f, -1, ZAB_PING, 0, SLICE_EMPTY); /* of a round that began long ago */
    receive_from(&f, -1, ZAB_PULSE, 78, SLICE_NULL);
    assert_false(sends(&f, ZAB_PULSE));
    fini(&f);
}

/* The successor's other voter is stuck in an fsync, and answers no vote. */
static void test_ZAB_24_a_former_leader_completes_its_successors_quorum(void **state)
{
    (void)state;
    struct fixture f;
    lead_with_pulse(&f);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -1 });
    beats(&f, 1);
    hear(&f, 2, (struct notification){ STATE_LEADING, 2, 0, 9, 4, 0, SLICE_NULL });
    assert_int_equal(f.z.role, STATE_LOOKING); /* that is a predecessor */
    hear(&f, 2, (struct notification){ STATE_LEADING, 2, 0, 9, 5, 0, SLICE_NULL });
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    fini(&f);
}

static void test_P3_a_former_leader_gives_the_winner_up_only_after_a_witness(void **state)
{
    (void)state;
    struct fixture f;
    lead_with_pulse(&f);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -1 });
    assert_true(votes_with(&f, lost));
    hear_in_epoch_5(&f, 2, STATE_LEADING, 2, NEW_ROUND, lost);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f.z.learner.link });
    hear_in_epoch_5(&f, 1, STATE_LOOKING, 2, NEW_ROUND, lost);   /* a late vote */
    hear_in_epoch_5(&f, 1, STATE_LOOKING, 1, NEW_ROUND + 2, ""); /* after a restart */
    beats(&f, 2 * WINNER_BEATS);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    hear_in_epoch_5(&f, 1, STATE_LOOKING, 1, NEW_ROUND + 2, lost);
    beats(&f, 1);
    assert_int_equal(f.z.role, STATE_LOOKING);
    fini(&f);
}

/* Its successor has restarted every timeout. */
static void test_K5_a_former_leader_keeps_its_bound_until_its_report_is_confirmed(void **state)
{
    (void)state;
    struct fixture f;
    lead_with_pulse(&f);
    propose(&f, 1);
    log_synced(&f);
    beats(&f, (SESSION_MS / 2 + TICK_MS / 2) / BEAT_MS);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -1 });
    assert_true(find(&f, ZAB_DO_RECESS) >= 0);
    beats(&f, 1);
    hear(&f, 1, (struct notification){ STATE_FOLLOWING, 2, 0, 9, 6, 0, SLICE_NULL });
    hear(&f, 2, (struct notification){ STATE_LEADING, 2, 0, 9, 6, 0, SLICE_NULL });
    f.link = f.z.learner.link;
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = f.link });
    receive_from(&f, f.link, ZAB_LEADERINFO, zxid_make(6, 0), slice_of_str(MOVE_PROMISE_KEY "5"));
    receive(&f, ZAB_DIFF, zxid_make(5, 1));
    receive(&f, ZAB_NEWLEADER, zxid_make(6, 0));
    receive(&f, ZAB_PULSE, PULSE_BEAT);
    receive(&f, ZAB_UPTODATE, -1);
    assert_int_equal(f.z.actions[find(&f, ZAB_DO_DELIVER)].proposal->origin, 1);
    assert_true(contact_is_lost(&f.z));
    assert_false(contact_endangers(&f.z, SESSION_MS));
    fini(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_P1_a_learner_leaves_a_leader_that_a_quorum_has_lost),
        cmocka_unit_test(test_P2_a_learner_alone_only_asks),
        cmocka_unit_test(test_P2_an_observer_needs_a_quorum_of_the_voters),
        cmocka_unit_test(test_P2_a_server_that_has_reloaded_is_no_witness),
        cmocka_unit_test(test_ZAB_24_own_pauses_and_partial_packets_are_no_silence),
        cmocka_unit_test(test_ZAB_24_patience_follows_sync_limit_and_doubles),
        cmocka_unit_test(test_P4_slow_syncs_raise_the_patience_but_one_stall_does_not),
        cmocka_unit_test(test_P4_only_a_costly_election_raises_the_patience),
        cmocka_unit_test(test_P4_a_patient_learner_leaves_with_a_quorum_of_others),
        cmocka_unit_test(test_ZAB_24_without_the_pulse_a_learner_waits_for_sync_limit),
        cmocka_unit_test(test_ZAB_24_a_link_that_a_proxy_closes_is_dialled_again_for_a_while),
        cmocka_unit_test(test_E16_a_witness_does_not_back_the_leader_that_it_misses),
        cmocka_unit_test(test_E16_a_settled_vote_ends_when_its_sender_looks),
        cmocka_unit_test(test_E16_an_election_is_void_if_the_other_voter_goes_back),
        cmocka_unit_test(test_E16_a_candidate_that_follows_another_server_loses_its_votes),
        cmocka_unit_test(test_P3_a_stalled_election_ends_only_if_the_former_leader_has_all_txns),
        cmocka_unit_test(test_P3_a_winner_with_the_only_copy_of_a_txn_is_awaited),
        cmocka_unit_test(test_P3_a_slow_winner_gets_ten_beats_for_each_answer),
        cmocka_unit_test(test_E17_leaders_that_a_quorum_loses_do_not_delay_a_learner),
        cmocka_unit_test(test_E17_leading_ends_the_pause_between_attempts),
        cmocka_unit_test(test_K5_hearing_the_leader_is_no_contact),
        cmocka_unit_test(test_ZAB_24_the_pulse_is_off_while_a_learner_does_not_take_it),
        cmocka_unit_test(test_K5_a_leader_without_a_quorum_confirms_no_report),
        cmocka_unit_test(test_ZAB_24_a_former_leader_completes_its_successors_quorum),
        cmocka_unit_test(test_P3_a_former_leader_gives_the_winner_up_only_after_a_witness),
        cmocka_unit_test(test_K5_a_former_leader_keeps_its_bound_until_its_report_is_confirmed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
