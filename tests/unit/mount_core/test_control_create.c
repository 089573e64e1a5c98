/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_world.h"

#include <errno.h>

#include "fusefs/core/control/control_create.h"

/* What comes of a create in the control directory whose answer is lost, or whose name is taken. */

enum { NO_END = -1 };

static const struct Stat ours = { .czxid = 9, .mzxid = 9, .pzxid = 9, .ephemeralOwner = 1 };
static const struct Stat theirs = { .czxid = 9, .mzxid = 9, .pzxid = 9, .ephemeralOwner = 2 };
static const struct Stat parent = { .czxid = 1, .mzxid = 1, .pzxid = 9, .numChildren = 1 };
static int outcome;    /* an errno, or NO_END */
static int outcome_rc; /* that it was made of */

static void on_created(void *arg, int rc, struct inode *take_node)
{
    (void)arg;
    assert_null(take_node);
    outcome = errno_from_zk(rc);
    outcome_rc = rc;
}

/* Creates /n, which is answered with rc. */
static void create(enum inode_kind kind, int rc)
{
    const struct control_spec spec = {
        .kind = kind, .ttl_ms = -1, .dir = core->cache.table.root, .name = "n"
    };
    outcome = NO_END;
    control_create(core, &spec, NULL, on_created, NULL);
    answer_rc("create /n", rc);
}

/* The create has ended with err, and what it may have made is deleted in the background. */
static void expect_forsaken(int err)
{
    assert_int_equal(outcome, err);
    answer_stat("stat /n", &ours);
    answer_rc("delete /n", ZOK);
}

static void test_a_refusal_is_the_end(void **state)
{
    (void)state;
    create(INODE_CONTROL_EPHEMERAL, ZNOAUTH);
    assert_int_equal(outcome, EACCES);
    create(INODE_CONTROL_CONTAINER, ZNODEEXISTS);
    assert_int_equal(outcome, EEXIST);
}

/* The lost one may have been done, and its znode deleted since. */
static void test_a_refusal_behind_a_lost_create_is_unknown(void **state)
{
    (void)state;
    create(INODE_CONTROL_CONTAINER, ZCONNECTIONLOSS);
    answer_rc("stat /n", ZNONODE);
    answer_rc("create /n", ZNOAUTH);
    assert_int_equal(outcome, EIO);
}

static void test_so_is_a_look_that_fails(void **state)
{
    (void)state;
    static const int failures[] = { ZNOAUTH, ZOPERATIONTIMEOUT };
    for (size_t i = 0; i < sizeof(failures) / sizeof(failures[0]); i++) {
        create(INODE_CONTROL_CONTAINER, ZCONNECTIONLOSS);
        answer_rc("stat /n", failures[i]);
        assert_int_equal(outcome, EIO);
        create(INODE_CONTROL_EPHEMERAL, ZCONNECTIONLOSS);
        answer_rc("stat /n", failures[i]);
        expect_forsaken(EIO);
    }
}

static void test_and_remains_that_stay(void **state)
{
    (void)state;
    create(INODE_CONTROL_EPHEMERAL, ZCONNECTIONLOSS);
    answer_stat("stat /n", &ours);
    answer_rc("delete /n", ZNOAUTH);
    expect_forsaken(EIO);
}

/* Whoever wanted it has given up, and must not have it for as long as the session lasts. */
static void test_an_ephemeral_that_comes_too_late_is_deleted(void **state)
{
    (void)state;
    create(INODE_CONTROL_EPHEMERAL, ZOPERATIONTIMEOUT);
    expect_forsaken(ETIMEDOUT);
}

static void test_a_create_that_gets_lost_each_time_is_given_up(void **state)
{
    (void)state;
    create(INODE_CONTROL_CONTAINER, ZCONNECTIONLOSS);
    for (int i = 0; i < 3; i++) {
        answer_rc("stat /n", ZNONODE);
        answer_rc("create /n", ZCONNECTIONLOSS);
    }
    answer_rc("stat /n", ZNONODE);
    assert_int_equal(outcome, EIO);
}

static void test_nothing_tells_who_has_made_what_outlives_sessions(void **state)
{
    (void)state;
    create(INODE_CONTROL_CONTAINER, ZCONNECTIONLOSS);
    answer_rc("stat /n", ZNONODE);
    answer_rc("create /n", ZNODEEXISTS);
    answer_stat("stat /n", &parent);
    assert_int_equal(outcome_rc, ZSYSTEMERROR);
    create(INODE_CONTROL_SEQUENTIAL, ZCONNECTIONLOSS);
    assert_int_equal(outcome, EIO);
}

static void test_the_ephemeral_of_another_session_is_in_the_way(void **state)
{
    (void)state;
    create(INODE_CONTROL_EPHEMERAL, ZCONNECTIONLOSS);
    answer_stat("stat /n", &ours);
    answer_rc("delete /n", ZOK);
    answer_rc("create /n", ZNODEEXISTS);
    answer_rc("stat /n", ZNONODE);
    answer_rc("create /n", ZNODEEXISTS);
    answer_stat("stat /n", &theirs);
    assert_int_equal(outcome, EEXIST);
}

/* Caches /n with this Stat, as the znode of an open file. */
static void hold(const struct Stat *stat)
{
    struct inode *node = cache_created(&core->cache, core->cache.table.root, "n", stat, INODE_FILE);
    node->nlookup = 1;
    control_need_state(node)->holders = 1;
}

static void test_the_znode_of_an_open_file_is_in_the_way(void **state)
{
    (void)state;
    hold(&ours);
    create(INODE_CONTROL_SERVICE, ZNODEEXISTS);
    answer_stat("stat /n", &ours);
    assert_int_equal(outcome, EEXIST);
}

/* The cache has not learned yet that the file's znode has ended with the previous session. */
static void test_a_file_whose_znode_has_expired_does_not_protect_remains(void **state)
{
    (void)state;
    hold(&(struct Stat){ .czxid = 5, .mzxid = 5, .pzxid = 5, .ephemeralOwner = 3 });
    create(INODE_CONTROL_SERVICE, ZCONNECTIONLOSS);
    answer_stat("stat /n", &ours);
    answer_rc("delete /n", ZOK);
    answer_rc("create /n", ZOPERATIONTIMEOUT);
    expect_forsaken(ETIMEDOUT);
}

static void test_a_look_that_fails_is_no_lost_create(void **state)
{
    (void)state;
    create(INODE_CONTROL_EPHEMERAL, ZNODEEXISTS);
    answer_rc("stat /n", ZNOAUTH);
    assert_int_equal(outcome, EACCES);
}

static void test_our_own_remains_make_way_but_not_for_ever(void **state)
{
    (void)state;
    create(INODE_CONTROL_EPHEMERAL, ZNODEEXISTS);
    for (int i = 0; outcome == NO_END; i++) {
        assert_in_range(i, 0, 3);
        answer_stat("stat /n", &ours);
        answer_rc("delete /n", i == 1 ? ZCONNECTIONLOSS : ZOK);
        if (outcome == NO_END) {
            answer_rc("create /n", ZNODEEXISTS);
        }
    }
    expect_forsaken(EIO);
}

static void test_the_remains_of_a_sequential_one_are_looked_for_by_their_names(void **state)
{
    (void)state;
    create(INODE_CONTROL_EPHEMERAL_SEQUENTIAL, ZCONNECTIONLOSS);
    answer_names("names /", &parent, "n0000000007");
    answer_stat("stat /n0000000007", &ours);
    answer_rc("delete /n0000000007", ZOK);
    answer_rc("create /n", ZNONODE);
    assert_int_equal(outcome, ENOENT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_begin, world_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_refusal_is_the_end),
        TEST(test_a_refusal_behind_a_lost_create_is_unknown),
        TEST(test_so_is_a_look_that_fails),
        TEST(test_and_remains_that_stay),
        TEST(test_an_ephemeral_that_comes_too_late_is_deleted),
        TEST(test_a_create_that_gets_lost_each_time_is_given_up),
        TEST(test_nothing_tells_who_has_made_what_outlives_sessions),
        TEST(test_the_ephemeral_of_another_session_is_in_the_way),
        TEST(test_the_znode_of_an_open_file_is_in_the_way),
        TEST(test_a_file_whose_znode_has_expired_does_not_protect_remains),
        TEST(test_a_look_that_fails_is_no_lost_create),
        TEST(test_our_own_remains_make_way_but_not_for_ever),
        TEST(test_the_remains_of_a_sequential_one_are_looked_for_by_their_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
