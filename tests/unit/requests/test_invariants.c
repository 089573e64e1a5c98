/* SPDX-License-Identifier: Apache-2.0 */
/* Each rule of invariants.h is broken by hand, in a server that has come to its state by its own steps. */
#include "server/core/invariants.h"

#include "tests/unit/zab_world.h"

/* Gives the field that value for a moment: the rule that is broken then has these words in it. */
#define BREAKS(field, value, words)                                                                \
    do {                                                                                           \
        const struct zab_marks before = invariants_mark(&f.z);                                     \
        const __typeof__(f.z.field) was = f.z.field;                                               \
        assert_null(invariants_find_broken(&f.z, &before));                                        \
        f.z.field = (value);                                                                       \
        expect_words(invariants_find_broken(&f.z, &before), words);                                \
        f.z.field = was;                                                                           \
    } while (0)

static void expect_words(const char *broken, const char *words)
{
    if (!broken || !strstr(broken, words)) {
        fail_msg("expected '%s', but broken is: %s", words, broken ? broken : "nothing");
    }
}

/* Of two proposals, the first is delivered and the second is durable. */
static void follow_with_two(struct fixture *f)
{
    follow_to_broadcast(f, 1);
    receive_proposal(f, zxid_make(5, 1));
    receive_proposal(f, zxid_make(5, 2));
    log_synced(f);
    receive(f, ZAB_COMMIT, zxid_make(5, 1));
}

static void test_the_rules_of_a_history(void **state)
{
    (void)state;
    struct fixture f;
    follow_with_two(&f);
    BREAKS(history.synced_zxid, zxid_make(5, 3), "only what is logged");
    BREAKS(history.committed_zxid, zxid_make(5, 0), "only what is committed");
    BREAKS(history.synced_zxid, zxid_make(5, 0), "only what is durable is delivered");
    BREAKS(accepted_epoch, 4, "stays so");
    f.z.is_serving = false;
    f.z.history.committed_zxid = zxid_make(5, 2);
    BREAKS(history.delivered_zxid, zxid_make(5, 2), "in the order");
    fini(&f);
}

static void test_the_rules_of_serving(void **state)
{
    (void)state;
    struct fixture f;
    follow_with_two(&f);
    BREAKS(role, STATE_LOOKING, "during an election");
    BREAKS(is_disabled, true, "has failed");
    BREAKS(history.committed_zxid, zxid_make(5, 2), "shown all");
    BREAKS(history.delivered_zxid, zxid_make(5, 0), "taken back");
    fini(&f);
}

static void test_the_rules_of_a_learner(void **state)
{
    (void)state;
    struct fixture f;
    follow_with_two(&f);
    BREAKS(learner.epoch, 6, "has accepted its leader's");
    BREAKS(current_epoch, 4, "a learner's history");
    BREAKS(learner.is_rebuilding, true, "has the tree");
    BREAKS(learner.acked_zxid, zxid_make(5, 3), "is acked");
    fini(&f);
}

static void test_the_rules_of_a_leader(void **state)
{
    (void)state;
    struct fixture f;
    lead_to_broadcast(&f);
    BREAKS(leader.next_zxid, zxid_make(5, 2), "without a gap");
    propose(&f, 1);
    BREAKS(leader.next_zxid, zxid_make(5, 3), "without a gap");
    BREAKS(accepted_epoch, 6, "no later one");
    BREAKS(current_epoch, 4, "a leader's history");

    const struct zab_marks before = invariants_mark(&f.z);
    f.z.leader.epoch = f.z.accepted_epoch = f.z.current_epoch = 6;
    f.z.leader.next_zxid = zxid_make(6, 1);
    expect_words(invariants_find_broken(&f.z, &before), "earlier epochs");
    fini(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_rules_of_a_history),
        cmocka_unit_test(test_the_rules_of_serving),
        cmocka_unit_test(test_the_rules_of_a_learner),
        cmocka_unit_test(test_the_rules_of_a_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
