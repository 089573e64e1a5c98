/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <zookeeper/zookeeper.h>

#include "fusefs/core/file/commit_sm.h"

static void check(struct commit_sm *c, struct commit_event ev, enum commit_action action, int rc)
{
    struct commit_actions out;

    commit_step(c, &ev, &out);
    assert_int_equal(out.action, action);
    assert_int_equal(out.rc, rc);
}

#define ASKED(...) ((struct commit_event){ .answered = COMMIT_ACTION_END, __VA_ARGS__ })
#define READ(...)  ((struct commit_event){ .answered = COMMIT_ACTION_READ, __VA_ARGS__ })
#define SENT(...)  ((struct commit_event){ .answered = COMMIT_ACTION_SET, __VA_ARGS__ })

static void test_what_replaces_the_data_is_set_at_once(void **state)
{
    (void)state;
    struct commit_sm c = { 0 };
    check(&c, ASKED(.is_busy = true, .is_clean = true), COMMIT_ACTION_WAIT, ZOK);
    check(&c, ASKED(.is_clean = true, .is_forbidden = true), COMMIT_ACTION_END, ZOK);
    check(&c, ASKED(.is_forbidden = true), COMMIT_ACTION_END, ZSYSTEMERROR);
    check(&c, ASKED(.is_gone = true), COMMIT_ACTION_END, ZNONODE);
    check(&c, ASKED(.is_appending = true), COMMIT_ACTION_SET, ZOK);
    check(&c, SENT(.rc = ZBADVERSION), COMMIT_ACTION_END, ZBADVERSION);
    check(&c, SENT(.rc = ZNOAUTH), COMMIT_ACTION_END, ZNOAUTH);
    check(&c, SENT(.rc = ZOK), COMMIT_ACTION_END, ZOK);
}

static void test_a_change_is_made_of_what_is_there(void **state)
{
    (void)state;
    struct commit_sm c = { 0 };
    check(&c, ASKED(.is_change = true), COMMIT_ACTION_READ, ZOK);
    check(&c, READ(.is_change = true, .rc = ZNOAUTH), COMMIT_ACTION_END, ZNOAUTH);
    check(&c, READ(.is_change = true, .is_gone = true), COMMIT_ACTION_END, ZNONODE);
    check(&c, READ(.is_change = true, .has_data = true, .is_gone = true), COMMIT_ACTION_END,
          ZNONODE);
    check(&c, READ(.is_change = true), COMMIT_ACTION_READ, ZOK);
    check(&c, READ(.is_change = true, .has_data = true, .is_forbidden = true), COMMIT_ACTION_END,
          ZSYSTEMERROR); /* the lock was lost meanwhile */
    check(&c, READ(.is_change = true, .has_data = true), COMMIT_ACTION_SET, ZOK);
    check(&c, SENT(.is_change = true, .rc = ZBADVERSION), COMMIT_ACTION_READ, ZBADVERSION);
    check(&c, SENT(.is_change = true, .rc = ZBADVERSION, .is_forbidden = true), COMMIT_ACTION_END,
          ZSYSTEMERROR);
    check(&c, SENT(.is_change = true, .rc = ZOK), COMMIT_ACTION_END, ZOK);
}

static void test_who_is_always_slower_gives_up(void **state)
{
    (void)state;
    struct commit_sm c = { .tries = COMMIT_TRIES_MAX - 2 };
    check(&c, SENT(.is_change = true, .rc = ZBADVERSION), COMMIT_ACTION_READ, ZBADVERSION);
    check(&c, SENT(.is_change = true, .rc = ZBADVERSION), COMMIT_ACTION_END, ZBADVERSION);
    c.tries = COMMIT_TRIES_MAX - 2;
    check(&c, READ(.is_change = true), COMMIT_ACTION_READ, ZOK);
    check(&c, READ(.is_change = true), COMMIT_ACTION_END, ZNONODE);
}

static void test_appends_take_turns(void **state)
{
    (void)state;
    struct commit_sm c = { 0 };
    check(&c, ASKED(.is_change = true, .is_appending = true), COMMIT_ACTION_WAIT_TURN, ZOK);
    check(&c, READ(.is_change = true, .is_appending = true), COMMIT_ACTION_READ, ZOK); /* its own */
}

static void test_a_file_is_truncated_before_an_append(void **state)
{
    (void)state;
    struct commit_sm c = { .tries = COMMIT_TRIES_MAX - 1 };
    check(&c, READ(.is_change = false), COMMIT_ACTION_SET, ZOK);
    c.only_adds = true;
    check(&c, READ(.is_change = false), COMMIT_ACTION_END, ZOK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_replaces_the_data_is_set_at_once),
        cmocka_unit_test(test_a_change_is_made_of_what_is_there),
        cmocka_unit_test(test_who_is_always_slower_gives_up),
        cmocka_unit_test(test_appends_take_turns),
        cmocka_unit_test(test_a_file_is_truncated_before_an_append),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
