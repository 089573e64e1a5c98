/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_world.h"

/* A directory that the kernel knows, with one file x in it; nothing of it has been read. */
static struct inode *add_dir(const char *path)
{
    struct inode *dir = inode_add(&core->cache.table, core->cache.table.root, path, INODE_DIR);
    dir->nlookup = 1;
    return dir;
}

static void count_done(void *arg, int rc)
{
    assert_int_equal(rc, ZOK);
    ++*(int *)arg;
}

static const struct Stat dir_stat = { .czxid = 5, .mzxid = 5, .pzxid = 6, .numChildren = 1 };
static const struct Stat file_stat = { .czxid = 6, .mzxid = 6, .pzxid = 6, .dataLength = 2 };

static void answer_arming(const char *path)
{
    char text[4][64];
    snprintf(text[0], sizeof(text[0]), "data %s", path);
    snprintf(text[1], sizeof(text[1]), "names %s", path);
    snprintf(text[2], sizeof(text[2]), "stat %s/x", path);
    snprintf(text[3], sizeof(text[3]), "acl %s/x", path);
    answer_data(text[0], &dir_stat, NULL);
    answer_names(text[1], &dir_stat, "x");
    answer_stat(text[2], &file_stat);
    answer_acl(text[3], &file_stat);
}

static void test_an_armed_directory_is_watched_with_all_that_is_in_it(void **state)
{
    (void)state;
    int done = 0;
    struct inode *dir = add_dir("/a");
    fetch_arm(core, dir, count_done, &done);
    fetch_arm(core, dir, count_done, &done);
    answer_arming("/a");
    answer_names("names /a/x", &file_stat, ""); /* it would be a directory with a child */
    assert_int_equal(done, 2);
    fetch_arm(core, dir, count_done, &done);
    assert_int_equal(done, 3);
    expect_silence();
}

/* The children's answers come when it has got another name, and say nothing of those that it has now. */
static void
test_a_directory_that_is_renamed_while_it_is_armed_is_armed_by_its_new_name(void **state)
{
    (void)state;
    int done = 0;
    struct inode *dir = add_dir("/a");
    fetch_arm(core, dir, NULL, NULL);
    answer_data("data /a", &dir_stat, NULL);
    answer_names("names /a", &dir_stat, "x");
    cache_renamed(&core->cache, dir, core->cache.table.root, "b");
    fetch_arm(core, dir, count_done, &done);
    answer_rc("stat /a/x", ZNONODE);
    answer_rc("acl /a/x", ZNONODE);
    assert_int_equal(done, 0);
    answer_arming("/b");
    answer_names("names /b/x", &file_stat, "");
    assert_int_equal(done, 1);
    expect_silence();
}

/* Whoever watches it has been told that it is there, and does not ask again. */
static void test_a_directory_that_could_not_be_armed_is_once_there_is_a_connection(void **state)
{
    (void)state;
    struct inode *dir = add_dir("/a");
    fetch_arm(core, dir, NULL, NULL);
    answer_data("data /a", &dir_stat, NULL);
    answer_names("names /a", &dir_stat, "x");
    set_connected(false);
    answer_rc("stat /a/x", ZOPERATIONTIMEOUT);
    answer_rc("acl /a/x", ZOPERATIONTIMEOUT);
    expect_silence();
    set_connected(true);
    answer_stat("stat /a/x", &file_stat);
    answer_acl("acl /a/x", &file_stat);
    answer_names("names /a/x", &file_stat, "");
    expect_silence();
    assert_true(watch_is_armed(dir->watch));
}

static void test_what_cannot_be_read_any_more_is_let_go(void **state)
{
    (void)state;
    struct inode *dir = add_dir("/a");
    fetch_value(core, dir, NULL, NULL);
    answer_rc("data /a", ZOPERATIONTIMEOUT);
    close_session();
    assert_null(dir->fetch);
}

/* As of every change in a directory that was listed once, for as long as its parent is watched. */
static void test_nobody_reads_the_names_of_a_directory_that_was_left(void **state)
{
    (void)state;
    struct inode *dir = add_dir("/a");
    core->cache.table.root->watch.below = WATCH_ARMED;
    fetch_arm(core, dir, NULL, NULL);
    answer_arming("/a");
    answer_names("names /a/x", &file_stat, "");
    inode_forget(&core->cache.table, dir, 1);
    assert_ptr_equal(core_find_path(core, "/a"), dir); /* for its parent's sake */
    refetch_on_watch(core, ZOO_CHILD_EVENT, "/a");
    expect_silence();
    refetch_on_watch(core, ZOO_CHANGED_EVENT, "/a");
    answer_stat("stat /a", &dir_stat);
    expect_silence();
}

/* The kernel forgets a file while it is read again, and the answer is of another life of the znode. */
static void test_the_successor_of_what_nobody_needs_is_not_kept(void **state)
{
    (void)state;
    const struct Stat anew = { .czxid = 9, .mzxid = 9, .pzxid = 9, .dataLength = 2 };
    struct inode *file = inode_add(&core->cache.table, add_dir("/a"), "/a/x", INODE_FILE);
    file->nlookup = 1;
    cache_learn_stat(&core->cache, file, &file_stat, now_ms);
    refetch_on_watch(core, ZOO_CHANGED_EVENT, "/a/x");
    struct inode *dir = inode_ref(file->parent);
    inode_forget(&core->cache.table, file, 1);
    inode_forget(&core->cache.table, dir, 1);
    answer_data("data /a/x", &anew, "ab");
    run_notifier((struct mount_event){ .kind = MOUNT_ON_NOTIFY });
    assert_null(core_find_path(core, "/a/x"));
    core_unref(core, dir);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, world_begin, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_an_armed_directory_is_watched_with_all_that_is_in_it),
        TEST(test_a_directory_that_is_renamed_while_it_is_armed_is_armed_by_its_new_name),
        TEST(test_a_directory_that_could_not_be_armed_is_once_there_is_a_connection),
        TEST(test_what_cannot_be_read_any_more_is_let_go),
        TEST(test_nobody_reads_the_names_of_a_directory_that_was_left),
        TEST(test_the_successor_of_what_nobody_needs_is_not_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
