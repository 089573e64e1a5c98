/* SPDX-License-Identifier: Apache-2.0 */
/* Events and listings after a lost reply. */
#include "tests/unit/mount_calls.h"

#include "fusefs/core/tree/listing.h"

/* Returns how many events a save of "new text" raises, if the znode has these bytes afterwards. */
static uint64_t events_of_lost_save(const char *found)
{
    const struct Stat now = { .czxid = 5, .mzxid = 9, .pzxid = 5, .version = 3, .dataLength = 8 };
    const struct fuse_file_info fi = open_file(O_WRONLY);
    call_on(OP_WRITE, file, fi, "new");
    answer_data("data /f", &old, "old text");
    call_on(OP_FLUSH, file, fi, NULL);
    fetch_value(core, core_find_path(core, "/f"), NULL, NULL);
    answer_rc("set /f", ZCONNECTIONLOSS);
    answer_data("data /f", &now, found);
    drain_notifier();
    answer_data("data /f", &now, found);
    drain_notifier();
    close_session();
    return core->stats.events[EVENT_FILE_CHANGED];
}

static void test_a_save_that_is_found_again_raises_no_event(void **state)
{
    (void)state;
    assert_int_equal(events_of_lost_save("new text"), 0);
    assert_int_equal(reply, 0);
}

static void test_what_is_found_in_its_place_does(void **state)
{
    (void)state;
    assert_int_equal(events_of_lost_save("not ours"), 1);
    assert_int_not_equal(reply, 0);
}

static void test_a_save_that_cannot_be_read_back_raises_its_event_again(void **state)
{
    (void)state;
    const struct Stat now = { .czxid = 5, .mzxid = 9, .pzxid = 5, .version = 3, .dataLength = 3 };
    const struct fuse_file_info fi = open_file(O_WRONLY | O_TRUNC);
    call_on(OP_WRITE, file, fi, "new");
    call_on(OP_FLUSH, file, fi, NULL);
    answer_rc("set /f", ZCONNECTIONLOSS);
    answer_rc("data /f", ZOPERATIONTIMEOUT);
    fetch_value(core, core_find_path(core, "/f"), NULL, NULL);
    answer_data("data /f", &now, "new");
    assert_int_equal(count_events(EVENT_FILE_CHANGED), 1);
}

/* It holds the lock of the directory, which the invalidation needs. */
static void test_mkdir_does_not_wait_for_the_invalidation_of_an_absent_name(void **state)
{
    (void)state;
    const struct Stat root = { .czxid = 1, .mzxid = 1, .pzxid = 8, .numChildren = 2 };
    const struct Stat empty = { .czxid = 9, .mzxid = 9, .pzxid = 9 };
    core->cache.table.root->dir.has_negative_entries = true;
    run_notifier(
        (struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHILD_EVENT, .path = "/" });
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = "lock", .flags = 0755 });
    answer_names("names /", &root, "f,g");
    answer_stat("create /lock", &empty);
    assert_int_equal(reply, 0);
    assert_true(core_find_path(core, "/g")->kernel.stale & STALE_ABSENCE);
    close_session();
}

static void test_a_deletion_that_is_found_again_raises_no_event(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" });
    answer_acl("acl /f", &old);
    fetch_value(core, core_find_path(core, "/f"), NULL, NULL);
    answer_rc("delete /f", ZCONNECTIONLOSS);
    answer_rc("data /f", ZNONODE);
    answer_rc("stat /f", ZNONODE);
    assert_int_equal(reply, 0);
    drain_notifier();
    assert_int_equal(core->stats.events[EVENT_FILE_DELETED], 0);
}

static void test_a_creation_that_is_found_again_raises_no_event(void **state)
{
    (void)state;
    const struct Stat root = { .czxid = 1, .mzxid = 1, .pzxid = 9, .numChildren = 2 };
    const struct Stat empty = { .czxid = 9, .mzxid = 9, .pzxid = 9, .version = UNFINISHED_VERSION };
    call((struct op){ .kind = OP_CREATE,
                      .ino = FUSE_ROOT_ID,
                      .name = "g",
                      .flags = 0644,
                      .has_file = true,
                      .file.flags = O_WRONLY | O_CREAT | O_SYNC });
    run_notifier(
        (struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHILD_EVENT, .path = "/" });
    answer_rc("multi /g", ZCONNECTIONLOSS);
    answer_names("names /", &root, "f,g");
    answer_stat("stat /g", &empty);
    answer_stat("stat /g", &empty);
    answer_names("names /g", &empty, "");
    answer_data("data /g", &empty, "");
    answer_acl("acl /g", &empty);
    assert_int_equal(reply, 0);
    drain_notifier();
    assert_int_equal(core->stats.events[EVENT_FILE_CREATED], 0);
    close_session();
}

/* The name is listed for the new znode before the mount knows that it has deleted the old one. */
static void test_a_name_that_is_taken_again_behind_a_lost_deletion_is_listed(void **state)
{
    (void)state;
    const struct Stat root = { .czxid = 1, .mzxid = 1, .pzxid = 9, .numChildren = 1 };
    const struct Stat anew = { .czxid = 9, .mzxid = 9, .pzxid = 9, .dataLength = 1 };
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" });
    answer_acl("acl /f", &old);
    run_notifier(
        (struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHILD_EVENT, .path = "/" });
    answer_rc("delete /f", ZCONNECTIONLOSS);
    answer_names("names /", &root, "f");
    answer_stat("stat /f", &anew);
    assert_int_equal(reply, 0);
    answer_stat("stat /f", &anew);
    assert_true(listing_has(core->cache.table.root->dir.listing, "f"));
    assert_int_equal(count_events(EVENT_FILE_CREATED), 1);
}

/* Returns how many DELETE events a file raises that is gone before its CREATE is. */
static uint64_t events_of_brief_file(bool is_looked_at)
{
    const struct Stat root = { .czxid = 1, .mzxid = 1, .pzxid = 9, .numChildren = 2 };
    const struct Stat brief = { .czxid = 9, .mzxid = 9, .ephemeralOwner = 2, .dataLength = 1 };
    run_notifier(
        (struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHILD_EVENT, .path = "/" });
    answer_names("names /", &root, "f,g");
    answer_stat("stat /g", &brief);
    struct inode *g = core_find_path(core, "/g");
    if (is_looked_at) {
        g->perms_known = true;
        look_up(FUSE_ROOT_ID, "g");
        g->nlookup = 0; /* the helper's own look-up makes the kernel forget it */
    }
    cache_learn_gone(&core->cache, g);
    return count_events(EVENT_FILE_DELETED);
}

static void test_a_brief_file_that_nobody_has_seen_raises_no_event(void **state)
{
    (void)state;
    assert_int_equal(events_of_brief_file(false), 0);
}

static void test_the_end_of_one_that_somebody_has_seen_does(void **state)
{
    (void)state;
    assert_int_equal(events_of_brief_file(true), 1);
}

/* No new connection is to come, at which it would be tried again. */
static void test_a_directory_that_times_out_on_a_good_line_is_armed_again(void **state)
{
    (void)state;
    struct inode *dir = inode_add(&core->cache.table, core->cache.table.root, "/d", INODE_DIR);
    dir->nlookup = 1;
    watch_state_step(&dir->watch, WATCH_DATA_KNOWN);
    fetch_arm(core, dir, NULL, NULL);
    answer_rc("names /d", ZOPERATIONTIMEOUT);
    answer_names("names /d", &made, "");
    assert_true(watch_is_armed(dir->watch));
}

static void test_a_successor_that_is_gone_at_once_is_freed(void **state)
{
    (void)state;
    const struct Stat next = { .czxid = 9, .mzxid = 9, .pzxid = 9 };
    struct inode *first = core_find_path(core, "/f");
    fetch_value(core, first, NULL, NULL);
    uint64_t successor = cache_learn_stat(&core->cache, first, &next, now_ms)->ino;
    answer_rc("data /f", ZNONODE);
    drain_notifier();
    close_session();
    assert_null(inode_find(&core->cache.table, successor));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_a_save_that_is_found_again_raises_no_event),
        TEST(test_what_is_found_in_its_place_does),
        TEST(test_a_save_that_cannot_be_read_back_raises_its_event_again),
        TEST(test_mkdir_does_not_wait_for_the_invalidation_of_an_absent_name),
        TEST(test_a_deletion_that_is_found_again_raises_no_event),
        TEST(test_a_creation_that_is_found_again_raises_no_event),
        TEST(test_a_name_that_is_taken_again_behind_a_lost_deletion_is_listed),
        TEST(test_a_brief_file_that_nobody_has_seen_raises_no_event),
        TEST(test_the_end_of_one_that_somebody_has_seen_does),
        TEST(test_a_directory_that_times_out_on_a_good_line_is_armed_again),
        TEST(test_a_successor_that_is_gone_at_once_is_freed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
