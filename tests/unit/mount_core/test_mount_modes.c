/* SPDX-License-Identifier: Apache-2.0 */
/* After a chmod on another host, no open succeeds that the kernel may have checked against the old mode. */
#include "tests/unit/mount_calls.h"

#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/file/posix.h"
#include "fusefs/core/tree/cache.h"

enum { OWNER = 1000, OTHER = 1001, GROUP = 50 };

static void chmod_remotely(uint16_t mode)
{
    struct inode *inode = inode_find(&core->cache.table, file);
    struct Stat stat = inode->stat;
    stat.aversion++;
    const struct inode_next_acl acl = {
        .metadata = { .state = METADATA_VALID, .mode = mode, .uid = OWNER, .gid = GROUP },
        .czxid = stat.czxid,
        .aversion = stat.aversion,
        .perms = ZOO_PERM_ALL
    };
    cache_expect_acl(inode, &acl);
    cache_learn_acl(&core->cache, inode, &stat, ZOO_PERM_ALL);
    catch_up();
}

static int set_up_modes(void **state)
{
    set_up(state);
    open_file(O_RDONLY);
    options.posix = core->cache.checks_modes = true;
    chmod_remotely(0640);
    return 0;
}

static int open_as(uid_t uid)
{
    call((struct op){ .kind = OP_OPEN, .ino = file, .uid = uid, .gid = uid, .has_file = true });
    return reply;
}

static void get_attributes(void)
{
    call((struct op){ .kind = OP_GETATTR, .ino = file });
    assert_int_equal(reply, 0);
}

/* The kernel discards the attributes of a request that overlaps an invalidation. */
static void invalidate(void)
{
    action_inval_attr(core, file);
    catch_up();
}

static void test_owner_and_root_open_at_once(void **state)
{
    (void)state;
    assert_int_equal(open_as(OWNER), 0);
    assert_int_equal(open_as(0), 0);
}

static void test_group_member_opens_on_the_retry(void **state)
{
    (void)state;
    assert_int_equal(open_as(OTHER), ESTALE);
    assert_non_null(strstr(last_logged[LOG_DEBUG], "; cause=outdated_lookup "));
    look_up(FUSE_ROOT_ID, "f");
    assert_int_equal(open_as(OTHER), 0);
    invalidate();
    assert_int_equal(open_as(OTHER), 0);
}

static void test_concurrent_retries_both_succeed(void **state)
{
    (void)state;
    assert_int_equal(open_as(OTHER), ESTALE);
    assert_int_equal(open_as(OTHER), ESTALE);
    get_attributes();
    assert_int_equal(open_as(OTHER), 0);
    assert_int_equal(open_as(OTHER), 0);
}

static void test_discarded_attributes_do_not_count(void **state)
{
    (void)state;
    get_attributes();
    invalidate();
    assert_int_equal(open_as(OTHER), ESTALE);
    get_attributes();
    invalidate();
    assert_int_equal(open_as(OTHER), ESTALE);
    get_attributes();
    assert_int_equal(open_as(OTHER), 0);
}

static void test_attributes_of_the_previous_mode_do_not_count(void **state)
{
    (void)state;
    assert_int_equal(open_as(OTHER), ESTALE);
    get_attributes();
    chmod_remotely(0660);
    assert_int_equal(open_as(OTHER), ESTALE);
}

/* Between the two, the kernel may not have applied the reply yet. */
static void test_rename_after_a_setattr_needs_no_retry(void **state)
{
    (void)state;
    struct inode *inode = inode_find(&core->cache.table, file);
    posix_note_rename(inode);
    assert_int_equal(inode->metadata.kernel, KERNEL_MODE_STALE);
    call((struct op){ .kind = OP_SETATTR, .ino = file });
    assert_int_equal(open_as(OTHER), ESTALE);

    chmod_remotely(0660);
    call((struct op){ .kind = OP_SETATTR, .ino = file });
    call((struct op){ .kind = OP_RENAME,
                      .ino = FUSE_ROOT_ID,
                      .name = "f",
                      .new_dir = FUSE_ROOT_ID,
                      .new_name = "\n" });
    assert_int_equal(open_as(OTHER), 0);
}

static void test_new_mode_waits_for_the_bytes_that_were_set_before_it(void **state)
{
    (void)state;
    struct inode *inode = inode_find(&core->cache.table, file);
    struct Stat stat = inode->stat;
    stat.mzxid++;
    stat.aversion++;
    struct inode_next_acl acl = { .metadata = inode->metadata.stored,
                                  .czxid = stat.czxid,
                                  .aversion = stat.aversion,
                                  .perms = ZOO_PERM_ALL };
    acl.metadata.mode = 0644;
    core->cache.has_metadata = true;
    cache_expect_acl(inode, &acl);
    cache_learn_acl(&core->cache, inode, &stat, ZOO_PERM_ALL);
    assert_int_equal(inode->metadata.stored.mode, 0640);
    cache_learn_value(&core->cache, inode, &stat, "new text", stat.dataLength, 0);
    assert_int_equal(inode->metadata.stored.mode, 0644);
    catch_up();
}

/* The kernel rejects a successful reply to a SETATTR that has no attributes. */
static void test_caller_killed_after_the_set_acl_gets_eintr(void **state)
{
    (void)state;
    struct Stat stat = inode_find(&core->cache.table, file)->stat;
    drain_notifier();
    const uint64_t events = core->stats.events[EVENT_ATTRIB];
    call((struct op){
        .kind = OP_SETATTR, .ino = file, .flags = FUSE_SET_ATTR_MODE, .attr.st_mode = 0600 });
    answer_acl("acl /f", &stat);
    stat.aversion++;
    answer_stat("set acl /f", &stat);
    answer_acl("acl /f", &stat);
    answer_data("data /f", &stat, "old text");
    assert_string_equal(text_of(next_question()), "multi /f/" LOCK_NAME_TRANSIENT);
    now_ms += 5000;
    signal_caller(CALLER_DIES);
    assert_int_equal(reply, EINTR);
    assert_int_equal(count_events(EVENT_ATTRIB), events + 1);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up_modes, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_owner_and_root_open_at_once),
        TEST(test_new_mode_waits_for_the_bytes_that_were_set_before_it),
        TEST(test_group_member_opens_on_the_retry),
        TEST(test_concurrent_retries_both_succeed),
        TEST(test_discarded_attributes_do_not_count),
        TEST(test_attributes_of_the_previous_mode_do_not_count),
        TEST(test_rename_after_a_setattr_needs_no_retry),
        TEST(test_caller_killed_after_the_set_acl_gets_eintr),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
