/* SPDX-License-Identifier: Apache-2.0 */
/* ZAB-21: members that change by the servers' files, one server after the other. 1, 2 and 3 are members since
 * epoch 4; in the new files 4 and 5 are, too. The server under test has such a file already. */
#include "tests/unit/zab_world.h"

static const char three[] = "server.1=h1:1:2\nserver.2=h2:1:2\nserver.3=h3:1:2\n"
                            "version=0\n#since=400000000";
static const char five[] = "server.1=h1:1:2\nserver.2=h2:1:2\nserver.3=h3:1:2\n"
                           "server.4=h4:1:2\nserver.5=h5:1:2\nversion=0";

/* It starts, and looks for a leader. */
static void start_with_new_file(struct fixture *f, int64_t sid)
{
    struct quorum_config *members = config_of(three);
    struct quorum_config *wanted = config_of(five);
    init(f, sid, at_4_10);
    struct ensemble *e = &f->z.ensemble;
    ensemble_fini(e);
    ensemble_init(e, sid, members, NULL);
    ensemble_want(e, wanted, quorum_config_votes(members));
    quorum_config_unref(members);
    quorum_config_unref(wanted);
}

static void vote_for_3(struct fixture *f, int64_t from)
{
    hear(f, from, (struct notification){ STATE_LOOKING, 3, 0x40000000a, 1, 4, 0, SLICE_NULL });
}

/* A follower of ours; wanted: what its file says. */
static void join_wanting(struct fixture *f, int64_t sid, const char *wanted, int64_t accepted_epoch)
{
    struct quorum_config *c = config_of(wanted);
    struct buf data = BUF_EMPTY;
    struct learner_info info = { sid, ZAB_PROTOCOL_VERSION, 0 };
    learner_info_encode(&data, &info);
    put_int(&data, ZAB_UNDERSTANDS_HANDOVER);
    put_long(&data, (int64_t)quorum_config_votes(c));
    step(f, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = -sid });
    receive_from(f, -sid, ZAB_FOLLOWERINFO, zxid_make(accepted_epoch, 0),
                 (struct slice){ data.data, (int32_t)data.len });
    buf_fini(&data);
    quorum_config_unref(c);
}

static void ack_newleader(struct fixture *f, int64_t sid, int64_t epoch)
{
    receive_from(f, -sid, ZAB_ACK, zxid_make(epoch, 0), SLICE_NULL);
}

static void join_to_the_end(struct fixture *f, int64_t sid, const char *wanted)
{
    join_wanting(f, sid, wanted, 4);
    ack_epoch(f, -sid, 4, 0x40000000a);
    ack_newleader(f, sid, 5);
}

/* 3 leads in epoch 5, and 1, whose file is the old one, follows. */
static void lead_members(struct fixture *f)
{
    start_with_new_file(f, 3);
    vote_for_3(f, 1);
    tick(f, 300);
    assert_int_equal(f->z.role, STATE_LEADING);
    join_to_the_end(f, 1, three);
    assert_true(find(f, ZAB_DO_SERVE) >= 0);
}

static void test_ZAB_21_F1_a_new_file_makes_nobody_a_voter(void **state)
{
    (void)state;
    struct fixture f;
    start_with_new_file(&f, 3);
    vote_for_3(&f, 4);
    vote_for_3(&f, 5); /* three of five */
    tick(&f, 300);
    assert_int_equal(f.z.role, STATE_LOOKING);
    vote_for_3(&f, 1); /* two of three */
    tick(&f, 300);
    assert_int_equal(f.z.role, STATE_LEADING);
    fini(&f);
}

static void test_ZAB_21_F2_new_members_need_a_quorum_of_both_in_a_new_epoch(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_packet p;
    lead_members(&f);
    join_to_the_end(&f, 4, five);
    tick(&f, TICK_MS);
    assert_false(handover_is_holding(&f.z)); /* two of five want it */
    join_to_the_end(&f, 5, five);
    tick(&f, TICK_MS);
    assert_true(handover_is_holding(&f.z));
    assert_true(sends(&f, ZAB_HANDOVER));
    for (int64_t sid = 1; sid <= 5; sid++) {
        step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -sid });
    }
    f.link = 10;
    assert_int_equal(f.z.leader.phase, LEADER_DISCOVERY);
    join_wanting(&f, 1, three, 5);
    ack_epoch(&f, -1, 5, 0x40000000a);
    assert_true(sent(&f, ZAB_NEWLEADER, &p) >= 0);
    assert_non_null(memmem(p.data.data, slice_size(p.data), "server.5=", 9));
    assert_true(find(&f, ZAB_DO_SAVE_SEEN_CONFIG) < sent(&f, ZAB_NEWLEADER, &p));
    ack_newleader(&f, 1, 6);
    assert_true(find(&f, ZAB_DO_SERVE) < 0); /* two of three, and two of five */
    join_wanting(&f, 4, five, 5);
    ack_epoch(&f, -4, 5, 0x40000000a);
    ack_newleader(&f, 4, 6);
    assert_true(find(&f, ZAB_DO_CONFIG) < find(&f, ZAB_DO_SERVE));
    assert_int_equal(f.z.ensemble.active->voter_count, 5);
    fini(&f);
}

/* It could not elect anybody with them. */
static void test_ZAB_21_D1_the_file_of_a_server_without_data_does_not_count(void **state)
{
    (void)state;
    struct fixture f;
    lead_members(&f);
    join_to_the_end(&f, 4, five);
    join_wanting(&f, 5, five, 0);
    ack_epoch(&f, -5, 0, -1);
    tick(&f, TICK_MS);
    assert_false(handover_is_holding(&f.z));
    ack_newleader(&f, 5, 5); /* now it has them */
    tick(&f, TICK_MS);
    assert_true(handover_is_holding(&f.z));
    fini(&f);
}

/* A new epoch would take away the tree that it is being sent, and everybody would wait for it. */
static void test_ZAB_21_a_member_to_be_has_its_tree_before_the_epoch_begins(void **state)
{
    (void)state;
    struct fixture f;
    lead_members(&f);
    join_to_the_end(&f, 4, five);
    join_wanting(&f, 5, five, 4);
    ack_epoch(&f, -5, 0, 0);
    const struct log_place nowhere = { .is_known = true };
    step(&f, (struct zab_event){ .type = ZAB_ON_LOG_FOUND, .log_found = { -5, &nowhere } });
    assert_true(sends(&f, ZAB_SNAP));
    tick(&f, TICK_MS);
    assert_false(handover_is_holding(&f.z));
    ack_newleader(&f, 5, 5);
    tick(&f, TICK_MS);
    assert_true(handover_is_holding(&f.z));
    fini(&f);
}

/* 2 looks for a leader in a later round. 1 and 3 are a quorum of the members, so it hears that there is one, and comes. */
static void test_ZAB_21_a_leader_that_the_members_follow_waits_for_the_new_ones(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_config *next = config_of("server.2=h2:1:2\nserver.3=h3:1:2\n"
                                           "version=0\n#since=500000000");
    start_with_new_file(&f, 3);
    ensemble_see(&f.z.ensemble, next);
    vote_for_3(&f, 1);
    vote_for_3(&f, 2);
    tick(&f, 300);
    assert_int_equal(f.z.role, STATE_LEADING);
    join(&f, -1, 1, 4);
    int64_t round = f.z.election.current.election_epoch + 1;
    hear(&f, 2, (struct notification){ STATE_LOOKING, 2, 0x40000000a, round, 4, 0, SLICE_NULL });
    assert_int_equal(f.z.role, STATE_LEADING);
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -1 });
    assert_int_equal(f.z.role, STATE_LOOKING);
    quorum_config_unref(next);
    fini(&f);
}

/* 3 has seen that 4 is to vote; 4's own file has been changed again, and it comes as an observer. */
static void test_ZAB_21_who_does_not_know_yet_that_it_votes_counts(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_config *next = config_of("server.3=h3:1:2\nserver.4=h4:1:2\n"
                                           "version=0\n#since=500000000");
    start_with_new_file(&f, 3);
    ensemble_see(&f.z.ensemble, next);
    vote_for_3(&f, 1);
    vote_for_3(&f, 4);
    tick(&f, 300);
    assert_int_equal(f.z.role, STATE_LEADING);
    join(&f, -1, 1, 4);
    assert_false(sends(&f, ZAB_LEADERINFO)); /* 3 and 4 are needed, too */
    join_as(&f, ZAB_OBSERVERINFO, -4, 4, 4);
    assert_true(sends(&f, ZAB_LEADERINFO));
    quorum_config_unref(next);
    fini(&f);
}

/* Else the members would go to and fro with each leader, as long as some files are old. */
static void test_ZAB_21_F3_an_old_file_is_no_wish(void **state)
{
    (void)state;
    struct fixture f;
    lead_members(&f);
    f.z.ensemble.heeded = quorum_config_votes(f.z.ensemble.wanted);
    join_to_the_end(&f, 4, five);
    join_to_the_end(&f, 5, five);
    tick(&f, TICK_MS);
    assert_false(handover_is_holding(&f.z));
    fini(&f);
}

static void test_ZAB_21_F4_who_looks_adopts_the_members_and_follows_without_a_vote(void **state)
{
    (void)state;
    struct fixture f;
    struct quorum_config *own = config_of(five);
    struct notification n = { STATE_FOLLOWING,    3, 0x40000000a, 9, 4, NOTIFICATION_VERSION,
                              slice_of_str(three) };
    init(&f, 1, (struct zab_start){ 0 });
    ensemble_fini(&f.z.ensemble);
    ensemble_init(&f.z.ensemble, 5, own, NULL);
    step(&f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { 1, &n } });
    assert_int_equal(f.z.ensemble.active->voter_count, 3);
    n.state = STATE_LEADING;
    step(&f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { 3, &n } });
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    assert_false(ensemble_is_self_voter(&f.z.ensemble));
    quorum_config_unref(own);
    fini(&f);
}

/* An Apache leader counts by its own file, and says so without a version. */
static void test_ZAB_21_F5_the_members_of_an_apache_leader_are_in_force_with_it(void **state)
{
    (void)state;
    struct fixture f;
    follow_to_sync(&f, 1);
    receive_from(&f, f.link, ZAB_NEWLEADER, zxid_make(5, 0), slice_of_str(five));
    assert_true(find(&f, ZAB_DO_SAVE_SEEN_CONFIG) < find(&f, ZAB_DO_SAVE_CURRENT_EPOCH));
    assert_true(ensemble_is_pending(&f.z.ensemble));
    receive(&f, ZAB_UPTODATE, -1);
    assert_int_equal(f.z.ensemble.active->voter_count, 5);
    assert_int_equal(f.z.ensemble.active->version, zxid_make(5, 0));
    assert_non_null(strstr(f.z.ensemble.active->text, "version=0"));
    fini(&f);
}

/* What server.4 is told, which looks and votes so. */
static struct notification answer_to(struct fixture *f, const char *file, int64_t leader)
{
    struct notification n = { STATE_LOOKING,     leader, 0x40000000a, 7, 4, NOTIFICATION_VERSION,
                              slice_of_str(file) };
    struct notification told;
    step(f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { 4, &n } });
    int at = find(f, ZAB_DO_SEND_VOTE);
    assert_true(at >= 0);
    struct slice bytes = zab_action_bytes(&f->z, &f->z.actions[at]);
    assert_true(notification_decode(bytes.data, (size_t)slice_size(bytes), &told));
    return told;
}

/* Else it could elect one with others that have the same file, beside the leader that there is. */
static void test_ZAB_21_F6_who_counts_by_another_file_hears_a_vote_that_wins(void **state)
{
    (void)state;
    struct fixture f;
    lead_members(&f);
    int64_t self = f.z.ensemble.self_sid;
    struct notification told = answer_to(&f, five, 4);
    assert_int_equal(told.state, STATE_LOOKING);
    assert_int_equal(told.leader, self);
    assert_int_equal(told.election_epoch, 7);
    assert_true(told.zxid > f.z.history.logged_zxid);
    assert_int_equal(answer_to(&f, five, self).state, STATE_LEADING);
    /* One that counts as the ensemble does is told the truth at once. */
    assert_int_equal(answer_to(&f, three, 4).state, STATE_LEADING);
    fini(&f);
}

static void hear_with_file(struct fixture *f, int64_t from, struct notification n)
{
    step(f, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { from, &n } });
}

/* 4 leads by a file that has five, and two of our three follow it. */
static void test_ZAB_21_F7_a_leader_by_another_file_is_followed(void **state)
{
    (void)state;
    struct fixture f;
    struct notification n = { STATE_FOLLOWING,   4, 0x40000000a, 9, 4, NOTIFICATION_VERSION,
                              slice_of_str(five) };
    start_with_new_file(&f, 3);
    hear_with_file(&f, 1, n);
    assert_false(ensemble_is_pending(&f.z.ensemble)); /* since when it leads is not certain yet */
    n.peer_epoch = 5;
    hear_with_file(&f, 1, n);
    assert_true(ensemble_is_pending(&f.z.ensemble));
    assert_int_equal(f.z.ensemble.last_seen->version, zxid_make(5, 0));
    n.state = STATE_LEADING;
    hear_with_file(&f, 4, n);
    assert_int_equal(f.z.role, STATE_LOOKING); /* one of three */
    n.state = STATE_FOLLOWING;
    hear_with_file(&f, 1, n);
    hear_with_file(&f, 2, n);
    assert_int_equal(f.z.role, STATE_FOLLOWING);
    assert_int_equal(f.z.learner.leader_sid, 4);
    fini(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ZAB_21_F1_a_new_file_makes_nobody_a_voter),
        cmocka_unit_test(test_ZAB_21_F2_new_members_need_a_quorum_of_both_in_a_new_epoch),
        cmocka_unit_test(test_ZAB_21_D1_the_file_of_a_server_without_data_does_not_count),
        cmocka_unit_test(test_ZAB_21_a_member_to_be_has_its_tree_before_the_epoch_begins),
        cmocka_unit_test(test_ZAB_21_a_leader_that_the_members_follow_waits_for_the_new_ones),
        cmocka_unit_test(test_ZAB_21_who_does_not_know_yet_that_it_votes_counts),
        cmocka_unit_test(test_ZAB_21_F3_an_old_file_is_no_wish),
        cmocka_unit_test(test_ZAB_21_F4_who_looks_adopts_the_members_and_follows_without_a_vote),
        cmocka_unit_test(test_ZAB_21_F5_the_members_of_an_apache_leader_are_in_force_with_it),
        cmocka_unit_test(test_ZAB_21_F6_who_counts_by_another_file_hears_a_vote_that_wins),
        cmocka_unit_test(test_ZAB_21_F7_a_leader_by_another_file_is_followed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
