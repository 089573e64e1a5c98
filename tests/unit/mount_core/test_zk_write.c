/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_world.h"

#include "fusefs/core/file/zk_write.h"
#include "fusefs/core/step/zk_request.h"

enum { NO_OUTCOME = 99 };

static const struct Stat old = { .mzxid = 7, .version = 2 };
static const struct Stat new = { .mzxid = 9, .version = 3 };
static const struct Stat newer = { .mzxid = 12, .version = 5 };

static struct zk_write set;
static int outcome_rc;

static void send_set(void *arg)
{
    (void)arg;
    zk_request_set(core, "/f", "new", 3, set.change.version, NULL, zk_write_on_reply, &set);
}

static void on_done(void *arg, const struct zk_write_outcome *outcome)
{
    (void)arg;
    assert_int_equal(outcome_rc, NO_OUTCOME);
    outcome_rc = outcome->rc;
}

/* Sets "new" in place of old, at that version, and loses the reply. */
static void lose_set(int32_t version)
{
    static const struct zk_write_ops ops = { .send = send_set, .done = on_done };
    set = (struct zk_write){ .core = core, .ops = &ops, .path = "/f" };
    set.change = (struct in_doubt_write){
        .kind = IN_DOUBT_SET, .version = version, .mzxid = old.mzxid, .bytes = "new", .len = 3
    };
    outcome_rc = NO_OUTCOME;
    send_set(NULL);
    answer_rc("set /f", ZCONNECTIONLOSS);
}

static void test_read_back_decides_the_outcome(void **state)
{
    (void)state;
    lose_set(-1);
    answer_data("data /f", &new, "new");
    assert_int_equal(outcome_rc, ZOK);
    lose_set(-1);
    answer_data("data /f", &newer, "xyz");
    assert_int_equal(outcome_rc, ZSYSTEMERROR);
    lose_set(old.version);
    answer_data("data /f", &new, "xyz");
    assert_int_equal(outcome_rc, ZBADVERSION);
    lose_set(old.version);
    answer_rc("data /f", ZNONODE);
    assert_int_equal(outcome_rc, ZNONODE);
}

static void test_resent_write_is_conditional_and_read_back_again(void **state)
{
    (void)state;
    lose_set(-1);
    answer_data("data /f", &old, "old");
    assert_int_equal(last_version(), old.version);
    answer_rc("set /f", ZBADVERSION); /* the first one has arrived after all */
    answer_data("data /f", &new, "new");
    assert_int_equal(outcome_rc, ZOK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_read_back_decides_the_outcome, world_begin, world_end),
        cmocka_unit_test_setup_teardown(test_resent_write_is_conditional_and_read_back_again,
                                        world_begin, world_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
