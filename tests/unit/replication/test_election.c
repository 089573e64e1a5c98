/* SPDX-License-Identifier: Apache-2.0 */
/* Three voters' elections, joined by lines that the tests cut in one direction. */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <setjmp.h>
#include <cmocka.h>

#include <stdlib.h>

#include "common/xalloc.h"
#include "server/core/election.h"
#include "tests/lib/ensembles.h"

enum { VOTERS = 3, LEADER = 2, MESSAGES_MAX = 256 }; /* the place of the largest sid */

struct message {
    int from, to;
    struct notification n;
};

struct field {
    struct ensemble ensemble[VOTERS];
    struct election election[VOTERS];
    bool cut[VOTERS][VOTERS]; /* from, to */
    struct message waiting[MESSAGES_MAX];
    int count;
    int64_t now_ms;
};

static void gather(struct field *f, int from)
{
    struct election *e = &f->election[from];
    for (int32_t i = 0; i < e->out_count; i++) {
        int to = (int)e->out[i].sid - 1;
        if (!f->cut[from][to]) {
            assert_true(f->count < MESSAGES_MAX);
            f->waiting[f->count++] = (struct message){ from, to, e->out[i].message };
        }
    }
}

/* Brings the message at a place in the queue, and takes what it is answered with. */
static void bring(struct field *f, int place)
{
    struct message m = f->waiting[place];
    f->count--;
    for (int i = place; i < f->count; i++) {
        f->waiting[i] = f->waiting[i + 1];
    }
    election_on_notification(&f->election[m.to], m.from + 1, &m.n, f->now_ms);
    gather(f, m.to);
}

/* Everything on the lines arrives; what comes from or goes to `first` is always brought before the rest. */
static void bring_all(struct field *f, int first)
{
    while (f->count > 0) {
        int place = 0;
        for (int i = 0; i < f->count; i++) {
            if (f->waiting[i].from == first || f->waiting[i].to == first) {
                place = i;
                break;
            }
        }
        bring(f, place);
    }
}

static void pass_time(struct field *f, int64_t ms)
{
    f->now_ms += ms;
    for (int i = 0; i < VOTERS; i++) {
        election_on_tick(&f->election[i], f->now_ms);
        gather(f, i);
    }
}

static void look(struct field *f, int who, bool lost_its_leader)
{
    if (lost_its_leader) {
        election_lose_leader(&f->election[who], LEADER + 1);
    }
    election_start(&f->election[who], 0x100000005, 1, f->now_ms);
    gather(f, who);
}

static int setup(void **state)
{
    struct field *f = xcalloc(1, sizeof(*f));
    for (int i = 0; i < VOTERS; i++) {
        ensemble_init_voters(&f->ensemble[i], i + 1, VOTERS);
        election_init(&f->election[i], &f->ensemble[i]);
    }
    for (int i = 0; i < VOTERS; i++) {
        look(f, i, false);
    }
    bring_all(f, LEADER);
    pass_time(f, 200);
    bring_all(f, LEADER);
    assert_int_equal(f->election[LEADER].state, STATE_LEADING);
    assert_int_equal(f->election[0].state, STATE_FOLLOWING);
    assert_int_equal(f->election[1].state, STATE_FOLLOWING);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct field *f = *state;
    for (int i = 0; i < VOTERS; i++) {
        election_fini(&f->election[i]);
        ensemble_fini(&f->ensemble[i]);
    }
    free(f);
    return 0;
}

/* It gave up because it hears nobody, and tells everybody its vote, which is the best one. */
static void test_a_deaf_leader_is_not_elected_again(void **state)
{
    struct field *f = *state;
    f->cut[0][LEADER] = f->cut[1][LEADER] = true;
    look(f, LEADER, false);
    look(f, 0, true);
    look(f, 1, true);
    bring_all(f, LEADER);
    pass_time(f, 200);
    bring_all(f, LEADER);
    assert_int_equal(f->election[LEADER].state, STATE_LOOKING);
    assert_int_equal(f->election[0].state, STATE_FOLLOWING);
    assert_int_equal(f->election[0].current.leader, 2);
    assert_int_equal(f->election[1].state, STATE_LEADING);
}

/* The same, but it hears the others: its vote counts at once. */
static void test_a_leader_that_lost_its_followers_for_a_moment_is_elected_again(void **state)
{
    struct field *f = *state;
    look(f, LEADER, false);
    look(f, 0, true);
    look(f, 1, true);
    bring_all(f, LEADER);
    pass_time(f, 200);
    bring_all(f, LEADER);
    assert_int_equal(f->election[LEADER].state, STATE_LEADING);
    assert_int_equal(f->election[0].current.leader, 3);
    assert_int_equal(f->election[1].current.leader, 3);
}

/* With the third one down, the one that was lost is needed, and its vote waits for nothing. */
static void test_the_lost_leader_and_one_other_are_a_quorum(void **state)
{
    struct field *f = *state;
    f->cut[0][LEADER] = f->cut[0][1] = f->cut[LEADER][0] = f->cut[1][0] = true;
    look(f, LEADER, false);
    look(f, 1, true);
    bring_all(f, LEADER);
    pass_time(f, 200);
    bring_all(f, LEADER);
    assert_int_equal(f->election[LEADER].state, STATE_LEADING);
    assert_int_equal(f->election[1].current.leader, 3);
}

/* Everybody looks with votes for itself, which are on their way. */
static void all_look(struct field *f)
{
    for (int i = 0; i < VOTERS; i++) {
        look(f, i, false);
    }
}

/* It has found the others, which cannot find it; the best of them leads, and it may follow. */
static void test_who_is_missing_votes_but_is_not_voted_for(void **state)
{
    struct field *f = *state;
    election_set_missing(&f->election[0], LEADER + 1, true);
    election_set_missing(&f->election[1], LEADER + 1, true);
    all_look(f);
    bring_all(f, LEADER);
    pass_time(f, 200);
    bring_all(f, LEADER);
    assert_int_equal(f->election[0].current.leader, 2);
    assert_int_equal(f->election[1].state, STATE_LEADING);
    assert_int_equal(f->election[LEADER].state, STATE_FOLLOWING);
}

static void test_who_was_missing_is_voted_for_once_it_is_found(void **state)
{
    struct field *f = *state;
    election_set_missing(&f->election[1], LEADER + 1, true);
    f->cut[0][1] = f->cut[0][LEADER] = true;
    all_look(f);
    bring_all(f, LEADER);
    assert_int_equal(f->election[1].proposal.leader, 2);
    election_set_missing(&f->election[1], LEADER + 1, false);
    election_reconsider(&f->election[1], f->now_ms);
    gather(f, 1);
    assert_int_equal(f->election[1].proposal.leader, 3);
    bring_all(f, LEADER);
    pass_time(f, 200);
    assert_int_equal(f->election[LEADER].state, STATE_LEADING);
    assert_int_equal(f->election[1].state, STATE_FOLLOWING);
}

/* Apache's servers say no more to somebody that they hear, even if its vote is a worse one. */
static void test_who_was_avoided_is_voted_for_without_being_heard_again(void **state)
{
    struct field *f = *state;
    election_avoid(&f->election[1], LEADER + 1, f->now_ms + 1000);
    f->cut[0][1] = f->cut[0][LEADER] = true;
    all_look(f);
    bring_all(f, LEADER);
    assert_int_equal(f->election[1].proposal.leader, 2);
    f->cut[LEADER][1] = true;
    for (int i = 0; i < 5; i++) {
        pass_time(f, 1000);
        bring_all(f, LEADER);
    }
    assert_int_equal(f->election[1].state, STATE_FOLLOWING);
    assert_int_equal(f->election[1].current.leader, 3);
}

/* 3 alone votes from now on. */
static void leave_one_voter(struct field *f)
{
    struct quorum_config *c = config_of("server.3=h3:1:2\n");
    for (int i = 0; i < VOTERS; i++) {
        ensemble_see(&f->ensemble[i], c);
        ensemble_activate(&f->ensemble[i]);
    }
    quorum_config_unref(c);
}

/* A name that is found while its server has no vote is known when it gets it back. */
static void test_who_is_found_without_a_vote_may_lead_later(void **state)
{
    struct field *f = *state;
    struct quorum_config *all = quorum_config_ref(f->ensemble[0].active);
    struct quorum_config *others = config_of("server.1=h1:1:2\nserver.2=h2:1:2\n");
    election_set_missing(&f->election[1], LEADER + 1, true);
    ensemble_replace_active(&f->ensemble[1], others);
    ensemble_see(&f->ensemble[1], others);
    election_set_missing(&f->election[1], LEADER + 1, false);
    ensemble_replace_active(&f->ensemble[1], all);
    ensemble_see(&f->ensemble[1], all);
    all_look(f);
    bring_all(f, LEADER);
    assert_int_equal(f->election[1].proposal.leader, 3);
    quorum_config_unref(others);
    quorum_config_unref(all);
}

static int32_t answers(struct field *f, int who, int from, struct notification n)
{
    election_on_notification(&f->election[who], from + 1, &n, f->now_ms);
    return f->election[who].out_count;
}

/* Each answer would be answered. */
static void test_votes_that_do_not_count_are_not_exchanged_without_end(void **state)
{
    struct field *f = *state;
    const struct notification looks = { STATE_LOOKING,        2,         0x100000005, 9, 1,
                                        NOTIFICATION_VERSION, SLICE_NULL };
    const struct notification follows = { STATE_FOLLOWING,      3,         0x100000005, 9, 1,
                                          NOTIFICATION_VERSION, SLICE_NULL };
    leave_one_voter(f);
    all_look(f);
    f->count = 0;
    assert_int_equal(answers(f, 0, 1, looks), 0);
    answers(f, 0, LEADER, looks); /* of a later round, which is told once */
    assert_int_equal(answers(f, 0, LEADER, looks), 0);
    assert_int_equal(answers(f, LEADER, 0, follows), 0);
    assert_int_equal(answers(f, LEADER, 0, looks), 1);
}

/* It would not hear a vote of an earlier round than its own. */
static void test_a_vote_for_nobody_may_bring_a_later_round(void **state)
{
    struct field *f = *state;
    const struct notification looks = { STATE_LOOKING,        INT64_MIN, INT64_MIN, 9, INT64_MIN,
                                        NOTIFICATION_VERSION, SLICE_NULL };
    all_look(f);
    f->count = 0;
    assert_int_equal(answers(f, 0, 1, looks), VOTERS - 1);
    assert_int_equal(f->election[0].out[0].message.election_epoch, 9);
    assert_int_equal(f->election[0].out[0].message.leader, 1);
    assert_int_equal(answers(f, 0, 1, looks), 0);
}

/* The others voted for what its disk had before, and still wait for it. */
static void test_D1_who_has_lost_its_data_does_not_lead_by_older_votes(void **state)
{
    struct field *f = *state;
    struct election *e = &f->election[LEADER];
    election_fini(e);
    election_init(e, &f->ensemble[LEADER]);
    election_start(e, -1, 0, f->now_ms);
    gather(f, LEADER);
    bring_all(f, LEADER);
    assert_int_equal(f->election[0].state, STATE_FOLLOWING);
    assert_int_equal(f->election[1].state, STATE_FOLLOWING);
    assert_int_equal(e->state, STATE_LOOKING);
}

/* Observers may have all that it had, and would lose it. */
static void test_D1_the_only_voter_does_not_lead_without_data(void **state)
{
    (void)state;
    for (int64_t zxid = -1; zxid <= 0; zxid++) {
        struct ensemble ensemble;
        struct election e;
        ensemble_init_voters(&ensemble, 1, 1);
        election_init(&e, &ensemble);
        election_start(&e, zxid, 0, 1000);
        election_on_tick(&e, 2000);
        assert_int_equal(e.state, zxid == 0 ? STATE_LEADING : STATE_LOOKING);
        election_fini(&e);
        ensemble_fini(&ensemble);
    }
}

/* It is told nothing when an election ends, in which it had no vote. */
static void test_who_has_no_data_asks_soon_after_an_election(void **state)
{
    struct field *f = *state;
    const struct notification looks = { STATE_LOOKING,        2,         0x100000005, 9, 1,
                                        NOTIFICATION_VERSION, SLICE_NULL };
    struct election *e = &f->election[0];
    election_start(e, -1, 0, f->now_ms);
    for (int i = 0; i < 10; i++) {
        pass_time(f, 4000);
    }
    f->count = 0;
    assert_int_equal(answers(f, 0, 1, looks), 0);
    assert_true(election_deadline_ms(e) <= f->now_ms + 200);
    election_on_tick(e, f->now_ms + 200);
    assert_int_equal(e->out_count, VOTERS - 1);
}

/* A new connection repeats the last notification, which may predate a leadership transfer. */
static void test_votes_of_an_earlier_epoch_do_not_make_a_leader(void **state)
{
    struct field *f = *state;
    struct election *e = &f->election[LEADER];
    election_start(e, 0x100000005, 3, f->now_ms);
    struct notification n = e->out[0].message;
    n.state = STATE_FOLLOWING;
    n.peer_epoch = 2;
    election_on_notification(e, 1, &n, f->now_ms);
    election_on_notification(e, 2, &n, f->now_ms);
    assert_int_equal(e->state, STATE_LOOKING);
    n.peer_epoch = 3;
    election_on_notification(e, 1, &n, f->now_ms);
    election_on_notification(e, 2, &n, f->now_ms);
    assert_int_equal(e->state, STATE_LEADING);
}

/* It would dial server 2, which follows another by now, until syncLimit. */
static void test_an_observer_does_not_follow_votes_that_have_changed(void **state)
{
    (void)state;
    struct notification n = {
        STATE_LOOKING, 2, 0x100000005, 1, 1, NOTIFICATION_VERSION, SLICE_NULL
    };
    struct ensemble ensemble;
    struct election e;
    ensemble_init_members(&ensemble, 4, VOTERS, 1);
    election_init(&e, &ensemble);
    election_start(&e, 0x100000005, 1, 1000);
    election_on_notification(&e, 1, &n, 1000);
    election_on_notification(&e, 2, &n, 1000);
    election_on_tick(&e, 1200);
    assert_int_equal(e.state, STATE_LOOKING);
    assert_int_equal(e.out_count, VOTERS);
    n.leader = 3;
    n.state = STATE_FOLLOWING;
    election_on_notification(&e, 2, &n, 1201);
    n.state = STATE_LEADING;
    election_on_notification(&e, 3, &n, 1201);
    assert_int_equal(e.state, STATE_OBSERVING);
    assert_int_equal(e.current.leader, 3);
    election_fini(&e);
    ensemble_fini(&ensemble);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_D1_the_only_voter_does_not_lead_without_data),
        cmocka_unit_test(test_an_observer_does_not_follow_votes_that_have_changed),
        cmocka_unit_test_setup_teardown(test_a_deaf_leader_is_not_elected_again, setup, teardown),
        cmocka_unit_test_setup_teardown(
            test_a_leader_that_lost_its_followers_for_a_moment_is_elected_again, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_lost_leader_and_one_other_are_a_quorum, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_who_is_missing_votes_but_is_not_voted_for, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_who_was_missing_is_voted_for_once_it_is_found, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_who_was_avoided_is_voted_for_without_being_heard_again,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_who_is_found_without_a_vote_may_lead_later, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_votes_that_do_not_count_are_not_exchanged_without_end,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_vote_for_nobody_may_bring_a_later_round, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_D1_who_has_lost_its_data_does_not_lead_by_older_votes,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_who_has_no_data_asks_soon_after_an_election, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_votes_of_an_earlier_epoch_do_not_make_a_leader, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
