/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that a daemon which takes over serves no open that the kernel may have checked against an
 * old mode, and that it lets the repeated open through. */
#include "tests/unit/mount_calls.h"

#include "fusefs/core/notify/invalidation.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/tree/cache.h"

enum { OWNER = 1000, OTHER = 1001, GROUP = 50 };

static struct inode *file_inode(void)
{
    return inode_find(&core->cache.table, file);
}

/* Another host changes the mode, and the mount delivers the event. */
static void change_mode(uint16_t mode)
{
    const struct inode_next_acl acl = {
        .metadata = { .state = METADATA_VALID, .mode = mode, .uid = OWNER, .gid = GROUP },
        .czxid = old.czxid,
        .aversion = old.aversion + 1,
        .perms = ZOO_PERM_ALL
    };
    struct Stat stat = old;
    stat.aversion = acl.aversion;
    cache_expect_acl(file_inode(), &acl);
    cache_learn_acl(&core->cache, file_inode(), &stat, ZOO_PERM_ALL);
    drain_notifier();
}

static int set_up_posix(void **state)
{
    set_up(state);
    options.posix = core->cache.checks_modes = true;
    return 0;
}

static int tear_down(void **state)
{
    close_session();
    return world_end(state);
}

/* The new daemon has no connection yet, so it answers from the state that it has restored. */
static void take_over(void)
{
    replace_daemon();
    options.posix = core->cache.checks_modes = true;
    set_connected(false);
    drain_notifier();
}

/* An open for appending needs neither a server nor the file's size. */
static struct op append_by(uid_t uid)
{
    return (struct op){ .kind = OP_OPEN,
                        .ino = file,
                        .uid = uid,
                        .gid = uid,
                        .has_file = true,
                        .file.flags = O_WRONLY | O_APPEND };
}

static int open_as(uid_t uid)
{
    call(append_by(uid));
    return reply;
}

/* Begins an open, and leaves its query of /proc in `held`. */
static void begin_open_as(uid_t uid, struct mount_actions *held)
{
    static char request;
    struct op op = append_by(uid);
    op.req = (fuse_req_t)&request;
    op.thread = THREAD + 1;
    struct request r;
    actions_init(held);
    core->actions = held;
    request_begin(&r, core, &op);
    ops_run(&r, &op);
    core->actions = &open_step;
}

static int finish_open(struct mount_actions *held)
{
    reply = NO_REPLY;
    close_step();
    carry_out_actions(held);
    reopen_step();
    return reply;
}

static void send_attributes(void)
{
    call((struct op){ .kind = OP_GETATTR, .ino = file });
    assert_int_equal(reply, 0);
}

static void test_the_doubt_outlasts_two_takeovers(void **state)
{
    (void)state;
    change_mode(0660);
    take_over();
    take_over();
    assert_int_equal(open_as(OWNER), 0);
    assert_int_equal(open_as(OTHER), ESTALE);
    send_attributes();
    assert_int_equal(open_as(OTHER), 0);
    take_over();
    assert_int_equal(open_as(OTHER), 0);
}

static void test_a_private_file_stays_closed_after_a_refused_open(void **state)
{
    (void)state;
    change_mode(0600);
    assert_int_equal(open_as(OTHER), EACCES);
    take_over();
    assert_int_equal(open_as(OTHER), EACCES);
}

static void test_a_capability_counts_after_a_takeover(void **state)
{
    (void)state;
    change_mode(0600);
    take_over();
    query_results[PROC_QUERY_ACCESS] = S_IROTH | S_IWOTH;
    assert_int_equal(open_as(OTHER), 0);
    query_results[PROC_QUERY_ACCESS] = S_IROTH; /* which is not enough for an append */
    assert_int_equal(open_as(OTHER), EACCES);
}

static void test_another_open_does_not_clear_one_that_waits_for_proc(void **state)
{
    (void)state;
    change_mode(0660);
    take_over();
    struct mount_actions held;
    begin_open_as(OTHER, &held);
    assert_int_equal(open_as(OTHER), ESTALE);
    send_attributes();
    assert_int_equal(finish_open(&held), ESTALE);
    assert_int_equal(open_as(OTHER), 0); /* the kernel has checked this one against the new mode */
}

static void test_a_capability_counts_although_another_open_was_refused_meanwhile(void **state)
{
    (void)state;
    change_mode(0660);
    take_over();
    struct mount_actions held;
    begin_open_as(OTHER, &held);
    assert_int_equal(open_as(OTHER), ESTALE);
    query_results[PROC_QUERY_ACCESS] = S_IROTH | S_IWOTH;
    assert_int_equal(finish_open(&held), 0);
}

static void test_a_group_members_open_is_not_refused_by_both_daemons(void **state)
{
    (void)state;
    change_mode(0660);
    assert_int_equal(open_as(OTHER), ESTALE);
    take_over();
    assert_int_equal(open_as(OTHER), 0);
}

static void test_a_queued_invalidation_is_sent_before_the_refusal(void **state)
{
    (void)state;
    change_mode(0660);
    take_over();
    /* An invalidation of the attributes alone would be sent while the open waits for /proc. */
    invalidation_add(core, file_inode(), STALE_ATTR | STALE_PAGES);
    assert_int_equal(open_as(OTHER), NO_REPLY);
    drain_notifier();
    assert_int_equal(reply, ESTALE);
}

static void test_the_scan_spares_a_repeated_open(void **state)
{
    (void)state;
    change_mode(0660);
    assert_int_equal(open_as(OTHER), ESTALE);
    send_attributes();
    background_scan_one(core, file_inode());
    drain_notifier();
    assert_int_equal(open_as(OTHER), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_posix, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_doubt_outlasts_two_takeovers),
        TEST(test_a_private_file_stays_closed_after_a_refused_open),
        TEST(test_a_capability_counts_after_a_takeover),
        TEST(test_another_open_does_not_clear_one_that_waits_for_proc),
        TEST(test_a_capability_counts_although_another_open_was_refused_meanwhile),
        TEST(test_a_group_members_open_is_not_refused_by_both_daemons),
        TEST(test_a_queued_invalidation_is_sent_before_the_refusal),
        TEST(test_the_scan_spares_a_repeated_open),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
