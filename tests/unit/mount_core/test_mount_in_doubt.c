/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_world.h"

#include <errno.h>
#include <fcntl.h>

#include "client/base/errno_map.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/notify/notify.h"
#include "fusefs/core/tree/listing.h"

/* System calls whose change has lost its answer. */

static const struct Stat old = { .czxid = 5, .mzxid = 7, .version = 2, .dataLength = 3 };
static const struct Stat anew = { .czxid = 9, .mzxid = 9, .dataLength = 3 };

/* There is /f with "old" in it, known and watched. */
static int set_up(void **state)
{
    world_begin(state);
    struct inode *file = inode_add(&core->cache.table, core->cache.table.root, "/f", INODE_UNKNOWN);
    file->nlookup = 1;
    cache_learn_value(&core->cache, file, &old, "old", 3, 0);
    file->perms_known = true;
    file->watch.own = WATCH_BOTH;
    return 0;
}

static bool is_there(const char *path)
{
    return core_find_path(core, path);
}

static void start_delete(void)
{
    call((struct op){ .kind = OP_UNLINK, .ino = INODE_ROOT, .name = "f" });
    answer_acl("acl /f", &old);
    answer_rc("delete /f", ZCONNECTIONLOSS);
}

static void test_delete_that_was_done(void **state)
{
    (void)state;
    start_delete();
    answer_rc("stat /f", ZNONODE);
    assert_int_equal(reply, 0);
    assert_false(is_there("/f"));
    expect_silence();
}

static void test_delete_that_was_not_done(void **state)
{
    (void)state;
    start_delete();
    answer_stat("stat /f", &old);
    assert_int_equal(reply, NO_REPLY);
    answer_rc("delete /f", ZOK);
    assert_int_equal(reply, 0);
    assert_false(is_there("/f"));
}

static void test_delete_of_which_nobody_knows(void **state)
{
    (void)state;
    start_delete();
    answer_rc("stat /f", ZOPERATIONTIMEOUT);
    assert_int_equal(reply, EIO);
    assert_true(is_there("/f"));
}

/* The second deletion is sent because of the queues, not because an answer was lost: its refusal is told. */
static void test_rmdir_of_what_another_host_deletes_while_queues_of_locks_are(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_RMDIR, .ino = INODE_ROOT, .name = "d" });
    answer_acl("acl /d", &old);
    answer_rc("delete /d", ZNOTEMPTY);
    answer_names("names /d", &old, ".zklock.a");
    answer_rc("delete /d/.zklock.a", ZNONODE);
    answer_rc("delete /d", ZNONODE);
    assert_int_equal(reply, ENOENT);
    expect_silence();
}

/* /d is not empty, and what is in it is not told: rc. */
static void check_rmdir_of_unlisted(int rc, int err)
{
    call((struct op){ .kind = OP_RMDIR, .ino = INODE_ROOT, .name = "d" });
    answer_acl("acl /d", &old);
    answer_rc("delete /d", ZNOTEMPTY);
    answer_rc("names /d", rc);
    assert_int_equal(reply, err);
    expect_silence();
}

static void test_rmdir_of_what_another_host_deletes_before_it_is_listed(void **state)
{
    (void)state;
    check_rmdir_of_unlisted(ZNONODE, ENOENT);
}

static void test_rmdir_of_what_cannot_be_listed(void **state)
{
    (void)state;
    check_rmdir_of_unlisted(ZOPERATIONTIMEOUT, ETIMEDOUT);
}

static void test_rmdir_of_what_may_not_be_listed(void **state)
{
    (void)state;
    check_rmdir_of_unlisted(ZNOAUTH, ENOTEMPTY);
}

static void test_mkdir_that_somebody_has_done(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_MKDIR, .ino = INODE_ROOT, .name = "d" });
    answer_rc("create /d", ZCONNECTIONLOSS);
    answer_rc("stat /d", ZNONODE);
    answer_rc("create /d", ZNODEEXISTS); /* perhaps by the first one */
    answer_stat("stat /d", &anew);
    assert_int_equal(reply, EIO);
    expect_silence();
}

/* O_CREAT without O_EXCL opens what is there, whoever has made it. */
static void test_create_that_somebody_has_done(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_CREATE,
                      .ino = INODE_ROOT,
                      .name = "n",
                      .has_file = true,
                      .file.flags = O_RDONLY });
    answer_rc("create /n", ZCONNECTIONLOSS);
    answer_rc("stat /n", ZNONODE);
    answer_rc("create /n", ZCONNECTIONLOSS);
    answer_stat("stat /n", &anew);
    set_connected(false);
    answer_rc("names /n", ZOPERATIONTIMEOUT);
    answer_rc("data /n", ZOPERATIONTIMEOUT);
    answer_rc("acl /n", ZOPERATIONTIMEOUT);
    assert_int_equal(reply, ETIMEDOUT);
}

static void lose_set_acl(void)
{
    static const char acl[] = "ip:127.0.0.1:w";
    call((struct op){ .kind = OP_SETXATTR,
                      .ino = core_find_path(core, "/f")->ino,
                      .name = "user.zk.acl",
                      .bytes = acl,
                      .size = strlen(acl) });
    answer_acl("acl /f", &old);
    answer_rc("set acl /f", ZCONNECTIONLOSS);
}

/* The new ACL may be the very reason why it cannot be read back. */
static void test_acl_that_may_not_be_read_back(void **state)
{
    (void)state;
    lose_set_acl();
    answer_rc("acl /f", ZNOAUTH);
    assert_int_equal(reply, EIO);
}

/* The second setACL may be refused because the first has come late. */
static void test_acl_that_is_refused_and_may_not_be_read_back(void **state)
{
    (void)state;
    lose_set_acl();
    answer_acl("acl /f", &old);
    answer_rc("set acl /f", ZBADVERSION);
    answer_rc("acl /f", ZNOAUTH);
    assert_int_equal(reply, EIO);
}

static void test_kind_that_may_not_be_read_back(void **state)
{
    (void)state;
    static const struct Stat empty = { .czxid = 5, .mzxid = 8, .version = 3 };
    call((struct op){ .kind = OP_SETXATTR,
                      .ino = core_find_path(core, "/f")->ino,
                      .name = "user.zk.kind",
                      .bytes = "directory",
                      .size = strlen("directory") });
    answer_data("data /f", &empty, "");
    answer_rc("set /f", ZCONNECTIONLOSS);
    answer_rc("data /f", ZNOAUTH);
    answer_rc("stat /f", ZNOAUTH);
    assert_int_equal(reply, EIO);
}

static void rename_f(const char *to, unsigned flags)
{
    call((struct op){ .kind = OP_RENAME,
                      .ino = INODE_ROOT,
                      .name = "f",
                      .new_dir = INODE_ROOT,
                      .new_name = to,
                      .flags = flags });
}

/* Up to the multi, in which f becomes g. */
static void read_both_ends(void)
{
    answer_data("data /f", &old, "old");
    answer_rc("names /g", ZNONODE);
    answer_rc("data /g", ZNONODE);
    answer_rc("acl /g", ZNONODE);
    answer_data("data /f", &old, "old"); /* with its ACL, for the new znode */
    answer_acl("acl /f", &old);
    answer_names("names /f", &old, "");
}

static void start_rename(void)
{
    rename_f("g", 0);
    read_both_ends();
    answer_rc("multi /g", ZCONNECTIONLOSS);
}

static void finish_rename(void)
{
    answer_names("names /g", &anew, "");
    answer_data("data /g", &anew, "old");
    answer_acl("acl /g", &anew);
    assert_int_equal(reply, 0);
    assert_false(is_there("/f"));
    assert_true(is_there("/g"));
    expect_silence();
}

static void test_rename_that_was_done(void **state)
{
    (void)state;
    start_rename();
    answer_rc("data /f", ZNONODE);
    answer_data("data /g", &anew, "old");
    finish_rename();
}

static void test_rename_that_was_not_done(void **state)
{
    (void)state;
    start_rename();
    answer_data("data /f", &old, "old");
    answer_rc("data /g", ZNONODE);
    read_both_ends();
    answer_rc("multi /g", ZOK);
    finish_rename();
}

/* What is there after the rename, whoever asks for it, and in which order. */
static void answer_all_after_rename(void)
{
    while (next_question()) {
        char text[128];
        snprintf(text, sizeof(text), "%s", text_of(next_question()));
        if (strstr(text, " /f")) {
            answer_rc(text, ZNONODE);
        } else if (strncmp(text, "names", 5) == 0) {
            answer_names(text, &anew, "");
        } else if (strncmp(text, "acl", 3) == 0) {
            answer_acl(text, &anew);
        } else {
            answer_data(text, &anew, "old");
        }
    }
}

/* The watches tell of it, too, when the connection is back. */
static void test_rename_that_was_done_and_is_heard_of(void **state)
{
    (void)state;
    start_rename();
    refetch_on_watch(core, ZOO_DELETED_EVENT, "/f");
    answer_all_after_rename();
    assert_int_equal(reply, 0);
    assert_false(is_there("/f"));
    assert_true(is_there("/g"));
    assert_true(cache_is_watched(core_find_path(core, "/g")));
}

/* Who looks at the directory is to hear of the next change, also if nobody looks the file up again. */
static void test_renamed_file_is_watched_once_there_is_a_connection(void **state)
{
    (void)state;
    core->cache.table.root->watch = (struct watch_state){ .own = WATCH_BOTH, .below = WATCH_ARMED };
    start_rename();
    answer_rc("data /f", ZNONODE);
    answer_data("data /g", &anew, "old");
    set_connected(false);
    answer_rc("names /g", ZOPERATIONTIMEOUT);
    answer_rc("data /g", ZOPERATIONTIMEOUT);
    answer_rc("acl /g", ZOPERATIONTIMEOUT);
    assert_int_equal(reply, 0);
    expect_silence();
    set_connected(true);
    answer_names("names /g", &anew, "");
    answer_data("data /g", &anew, "old");
    expect_silence();
    assert_true(cache_is_watched(core_find_path(core, "/g")));
}

/* Who was told of the rename could not read the file, and others may have changed it since. */
static void test_renamed_file_that_could_not_be_read_is_told_again(void **state)
{
    (void)state;
    rename_f("g", 0);
    read_both_ends();
    answer_rc("multi /g", ZOK);
    set_connected(false);
    answer_rc("names /g", ZOPERATIONTIMEOUT);
    answer_rc("data /g", ZOPERATIONTIMEOUT);
    answer_rc("acl /g", ZOPERATIONTIMEOUT);
    assert_int_equal(notify_undelivered(core_find_path(core, "/g")), 0);
    set_connected(true);
    answer_all_after_rename();
    assert_true(notify_undelivered(core_find_path(core, "/g")) & UNDELIVERED_DATA);
}

/* Both ends are as they were, and then the lost multi is carried out. */
static void test_rename_that_is_done_late(void **state)
{
    (void)state;
    core->cache.table.root->watch = (struct watch_state){ .own = WATCH_BOTH, .below = WATCH_ARMED };
    start_rename();
    answer_data("data /f", &old, "old");
    answer_rc("data /g", ZNONODE);
    answer_all_after_rename();
    assert_int_equal(reply, 0);
    assert_false(is_there("/f"));
    assert_true(cache_is_watched(core_find_path(core, "/g")));
}

/* The same when f and g exchange their names: another exchange would undo the first. */
static void test_exchange_that_is_done_late(void **state)
{
    (void)state;
    static const struct Stat g_old = { .czxid = 6, .mzxid = 6, .dataLength = 1 };
    static const struct Stat g_new = { .czxid = 6, .mzxid = 9, .version = 1, .dataLength = 3 };
    static const struct Stat f_new = { .czxid = 5, .mzxid = 9, .version = 3, .dataLength = 1 };
    rename_f("g", RENAME_EXCHANGE);
    answer_data("data /f", &old, "old");
    answer_names("names /g", &g_old, "");
    answer_data("data /g", &g_old, "g");
    answer_acl("acl /g", &g_old);
    answer_data("data /f", &old, "old"); /* again with both ACLs, now that g is known to exist */
    answer_data("data /g", &g_old, "g");
    answer_acl("acl /f", &old);
    answer_acl("acl /g", &g_old);
    answer_rc("multi /g", ZCONNECTIONLOSS);
    answer_data("data /f", &old, "old");
    answer_data("data /g", &g_old, "g");
    answer_data("data /f", &f_new, "g"); /* before the next try */
    answer_data("data /g", &g_new, "old");
    answer_acl("acl /f", &f_new);
    answer_acl("acl /g", &g_new);
    answer_data("data /f", &f_new, "g"); /* to be certain */
    answer_data("data /g", &g_new, "old");
    set_connected(false);
    while (next_question()) {
        answer_request(next_question(), &(struct zkc_result){ .rc = ZOPERATIONTIMEOUT });
    }
    assert_int_equal(reply, 0);
}

/* A scratch file has no znode that could tell: it is its own that must not be in its way. */
static void test_scratch_file_that_becomes_a_znode_late(void **state)
{
    (void)state;
    memfile_start(core, core_find_path(core, "/f"), "old", 3, 0);
    rename_f("g", RENAME_NOREPLACE);
    answer_rc("names /g", ZNONODE);
    answer_rc("data /g", ZNONODE);
    answer_rc("acl /g", ZNONODE);
    answer_rc("multi /g", ZCONNECTIONLOSS);
    answer_rc("data /g", ZNONODE);
    answer_all_after_rename();
    assert_int_equal(reply, 0);
    assert_true(is_there("/g"));
}

/* The two ends do not agree: somebody else has done something. */
static void test_rename_of_which_nobody_knows(void **state)
{
    (void)state;
    start_rename();
    answer_rc("data /f", ZNONODE);
    answer_rc("data /g", ZNONODE);
    assert_int_equal(reply, EIO);
}

/* f is renamed to a scratch file's name, and nothing follows: its multi is sent, and lost. */
static void start_unlink(void)
{
    rename_f("f~", 0);
    answer_data("data /f", &old, "old");
    answer_rc("names /f~", ZNONODE);
    answer_rc("data /f~", ZNONODE);
    answer_rc("acl /f~", ZNONODE);
    answer_acl("acl /f", &old);
    answer_acl("acl /", &(struct Stat){ 0 });
    assert_int_equal(reply, 0);
    pass_time(); /* its process has ended */
    answer_stat("stat /f", &old);
    answer_rc("multi /f~", ZCONNECTIONLOSS);
}

static void finish_unlink(void)
{
    answer_names("names /f~", &anew, "");
    answer_data("data /f~", &anew, "old");
    answer_acl("acl /f~", &anew);
    assert_int_equal(core_find_path(core, "/f~")->kind, INODE_FILE);
    expect_silence();
}

/* Another host has deleted f before: the multi cannot have made the copy, which has the only bytes left. */
static void test_copy_of_what_another_host_deletes(void **state)
{
    (void)state;
    start_unlink();
    answer_rc("stat /f", ZNONODE);
    answer_rc("multi /f~", ZOK); /* the copy alone, with the ACL of f */
    finish_unlink();
}

static void test_copy_that_was_made(void **state)
{
    (void)state;
    start_unlink();
    answer_rc("stat /f", ZNONODE);
    answer_rc("multi /f~", ZNODEEXISTS);
    answer_data("data /f~", &anew, "old");
    finish_unlink();
}

/* ---- another host has made a new f by the time at which the answer is missed ------------------------------------------- */

static void list_f(void)
{
    struct inode *root = core->cache.table.root;
    root->dir.listing = listing_new((const char *[]){ "f" }, 1);
}

/* No watch is left to tell of it. */
static void expect_new_f_to_be_listed(void)
{
    while (next_question()) {
        char text[128];
        snprintf(text, sizeof(text), "%s", text_of(next_question()));
        answer(text, &(struct zkc_result){ .rc = ZOK,
                                           .stat = &anew,
                                           .value = "new",
                                           .value_len = 3,
                                           .names = &(struct String_vector){ 0 },
                                           .acl = &ZOO_OPEN_ACL_UNSAFE });
    }
    assert_int_equal(reply, 0);
    assert_true(is_there("/f"));
    assert_int_equal(core_find_path(core, "/f")->stat.czxid, anew.czxid);
    assert_true(listing_has(core->cache.table.root->dir.listing, "f"));
}

static void test_name_that_is_taken_behind_a_delete(void **state)
{
    (void)state;
    list_f();
    start_delete();
    answer_stat("stat /f", &anew);
    expect_new_f_to_be_listed();
}

static void test_name_that_is_taken_behind_a_rename(void **state)
{
    (void)state;
    list_f();
    start_rename();
    answer_data("data /f", &anew, "new");
    answer_data("data /g", &anew, "old");
    expect_new_f_to_be_listed();
}

static void test_name_that_is_taken_behind_a_rename_that_was_put_off(void **state)
{
    (void)state;
    list_f();
    start_unlink();
    core->cache.table.root->watch = (struct watch_state){ .own = WATCH_BOTH, .below = WATCH_ARMED };
    answer_stat("stat /f", &anew);
    expect_new_f_to_be_listed();
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_delete_that_was_done),
        TEST(test_delete_that_was_not_done),
        TEST(test_delete_of_which_nobody_knows),
        TEST(test_rmdir_of_what_another_host_deletes_while_queues_of_locks_are),
        TEST(test_rmdir_of_what_another_host_deletes_before_it_is_listed),
        TEST(test_rmdir_of_what_cannot_be_listed),
        TEST(test_rmdir_of_what_may_not_be_listed),
        TEST(test_mkdir_that_somebody_has_done),
        TEST(test_create_that_somebody_has_done),
        TEST(test_acl_that_may_not_be_read_back),
        TEST(test_acl_that_is_refused_and_may_not_be_read_back),
        TEST(test_kind_that_may_not_be_read_back),
        TEST(test_rename_that_was_done),
        TEST(test_rename_that_was_not_done),
        TEST(test_rename_that_was_done_and_is_heard_of),
        TEST(test_renamed_file_is_watched_once_there_is_a_connection),
        TEST(test_renamed_file_that_could_not_be_read_is_told_again),
        TEST(test_rename_that_is_done_late),
        TEST(test_exchange_that_is_done_late),
        TEST(test_scratch_file_that_becomes_a_znode_late),
        TEST(test_rename_of_which_nobody_knows),
        TEST(test_copy_of_what_another_host_deletes),
        TEST(test_copy_that_was_made),
        TEST(test_name_that_is_taken_behind_a_delete),
        TEST(test_name_that_is_taken_behind_a_rename),
        TEST(test_name_that_is_taken_behind_a_rename_that_was_put_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
