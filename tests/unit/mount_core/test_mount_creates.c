/* SPDX-License-Identifier: Apache-2.0 */
/* Deferred creates. */
#include "tests/unit/mount_calls.h"

#include "fusefs/core/file/handle.h"
#include "fusefs/core/tree/listing.h"

/* The shell has closed a duplicate of the descriptor, and the command has written only a part. A second writer needs the znode. */
static void test_a_part_of_a_new_file_is_not_its_first_value(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_FLUSH, ino, fi, NULL);
    assert_int_equal(reply, 0);
    call_on(OP_WRITE, ino, fi, "the first half");
    pass_time();
    expect_silence();
    call((struct op){ .kind = OP_OPEN, .ino = ino, .has_file = true, .file.flags = O_WRONLY });
    assert_int_equal(next_question()->steps[0].len, 0);
    answer_rc("multi /n", ZNOAUTH);
}

/* As after another client has created the directory again. */
static void
test_unknown_acl_of_the_directory_is_read_instead_of_creating_an_empty_file(void **state)
{
    (void)state;
    core->cache.table.root->perms_known = false;
    call_create(FUSE_ROOT_ID, "n");
    answer_acl("acl /", &root_stat);
    assert_int_equal(reply, 0);
    expect_silence();
}

/* The kernel had found the name free. Then it was listed, and what it is has not been read yet. */
static void expect_a_listed_directory_to_refuse_the_open(const char *name)
{
    const struct Stat grown = { .czxid = 1, .mzxid = 1, .pzxid = 9, .numChildren = 2 };
    const struct Stat dir = { .czxid = 9, .mzxid = 9, .pzxid = 10, .numChildren = 1 };
    char names[32];
    snprintf(names, sizeof(names), "f,%s", name);
    run_notifier(
        (struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHILD_EVENT, .path = "/" });
    answer_names("names /", &grown, names);
    call_create(FUSE_ROOT_ID, name);
    for (struct zk_request *a; reply == NO_REPLY && (a = next_question()) != NULL;) {
        const struct String_vector below = { 1, (char *[]){ (char[]){ "x" } } };
        answer_request(a,
                       &(struct zkc_result){ .rc = a->kind == ZK_REQUEST_MULTI ? ZNODEEXISTS : ZOK,
                                             .stat = &dir,
                                             .value_len = -1,
                                             .names = &below,
                                             .acl = &ZOO_OPEN_ACL_UNSAFE });
    }
    assert_int_equal(reply, EISDIR);
    close_session();
}

static void test_a_name_that_is_listed_and_not_read_yet_is_no_new_file(void **state)
{
    (void)state;
    expect_a_listed_directory_to_refuse_the_open("n");
}

static void test_nor_is_it_a_scratch_file(void **state)
{
    (void)state;
    expect_a_listed_directory_to_refuse_the_open("n.tmp");
}

/* Returns the errno of `echo x > n`, whose create ends with create_rc. The mount may not read n. */
static int errno_of_unreadable_new_file(int create_rc)
{
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_WRITE, ino, fi, "x");
    call_on(OP_FLUSH, ino, fi, NULL);
    answer_rc("create /n", create_rc);
    answer_rc("data /n", ZNOAUTH);
    answer_rc("stat /n", ZNOAUTH);
    return reply;
}

static void test_a_lost_create_that_may_not_be_read_back_is_unknown(void **state)
{
    (void)state;
    assert_int_equal(errno_of_unreadable_new_file(ZCONNECTIONLOSS), EIO);
}

/* Somebody else may have read and deleted it before the look. */
static void test_also_one_that_is_missing_and_is_refused_the_second_time(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_WRITE, ino, fi, "x");
    call_on(OP_FLUSH, ino, fi, NULL);
    answer_rc("create /n", ZCONNECTIONLOSS);
    answer_rc("data /n", ZNONODE);
    answer_rc("create /n", ZNOAUTH);
    assert_int_equal(reply, EIO);
    answer_rc("stat /n", ZNONODE);
}

/* The create may have been done, and added to since: a second try would store the line twice. */
static void test_and_one_that_has_other_bytes(void **state)
{
    (void)state;
    uint64_t ino;
    const struct Stat added = {
        .czxid = 9, .mzxid = 10, .pzxid = 9, .version = 1, .dataLength = 4
    };
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_WRITE, ino, fi, "x\n");
    call_on(OP_FLUSH, ino, fi, NULL);
    answer_rc("create /n", ZCONNECTIONLOSS);
    answer_data("data /n", &added, "x\ny\n");
    assert_int_equal(reply, EIO);
    answer_stat("stat /n", &added);
    assert_true(listing_has(core->cache.table.root->dir.listing, "n"));
    close_session();
}

static void answer_rename_to_g(int rc)
{
    answer_rc("names /g", ZNONODE);
    answer_rc("data /g", ZNONODE);
    answer_rc("acl /g", ZNONODE);
    answer_rc("multi /g", rc);
}

static void test_and_one_that_is_made_by_a_rename(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "g.tmp", &ino);
    call_on(OP_RELEASE, ino, fi, NULL);
    call((struct op){ .kind = OP_RENAME,
                      .ino = FUSE_ROOT_ID,
                      .name = "g.tmp",
                      .new_dir = FUSE_ROOT_ID,
                      .new_name = "g" });
    answer_rename_to_g(ZCONNECTIONLOSS);
    answer_rc("data /g", ZNONODE);
    answer_rename_to_g(ZNOAUTH);
    assert_int_equal(reply, EIO);
}

static void test_a_name_that_an_unreadable_file_has_is_refused(void **state)
{
    (void)state;
    assert_int_equal(errno_of_unreadable_new_file(ZNODEEXISTS), EACCES);
}

static void test_a_new_file_that_is_read_late_raises_no_event(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    const struct Stat created = { .czxid = 9, .mzxid = 9, .pzxid = 9, .dataLength = 1 };
    call_on(OP_WRITE, ino, fi, "x");
    call_on(OP_FLUSH, ino, fi, NULL);
    answer_rc("create /n", ZCONNECTIONLOSS);
    answer_data("data /n", &created, "x");
    answer_rc("names /n", ZOPERATIONTIMEOUT);
    answer_rc("data /n", ZOPERATIONTIMEOUT);
    answer_rc("acl /n", ZOPERATIONTIMEOUT);
    answer_names("names /n", &created, "");
    assert_int_equal(count_events(EVENT_FILE_CHANGED), 0);
}

/* Two threads write at once. Until there is a znode, the handle stands for the directory. */
static void test_a_second_write_waits_for_the_znode_of_the_first(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi =
        create(look_up(look_up(FUSE_ROOT_ID, ".zk"), "service"), "s", &ino);
    call_on(OP_WRITE, ino, fi, "1");
    call_on(OP_WRITE, ino, fi, "2");
    answer("create /s", &(struct zkc_result){ .rc = ZOK, .name = "/s", .stat = &made });
    answer_data("data /s", &made, "1");
    drain_notifier();
    assert_memory_equal(next_question()->data, "2", 1);
    answer_rc("set /s", ZBADARGUMENTS);
    assert_int_equal(reply, EINVAL);
}

/* Answers all pending reads with this file. */
static void answer_reads(const struct Stat *stat, const char *text)
{
    for (struct zk_request *a; (a = next_question()) != NULL && a->kind != ZK_REQUEST_SET;) {
        answer_request(a, &(struct zkc_result){ .stat = stat,
                                                .value = text,
                                                .value_len = (int)strlen(text),
                                                .names = &(struct String_vector){ 0 },
                                                .acl = &ZOO_OPEN_ACL_UNSAFE });
    }
}

/* Opens .zk/KIND/s, with no other timer running. */
static struct fuse_file_info create_in(const char *kind, uint64_t *ino)
{
    uint64_t dir = look_up(look_up(FUSE_ROOT_ID, ".zk"), kind);
    pass_time();
    assert_true(list_is_empty(&timers));
    return create(dir, "s", ino);
}

static void expect_empty_create_after_500_ms(const char *kind)
{
    uint64_t ino;
    const struct fuse_file_info fi = create_in(kind, &ino);
    int64_t opened_ms = now_ms;
    call_on(OP_FLUSH, ino, fi, NULL);
    expect_silence();
    pass_time();
    assert_int_equal(now_ms - opened_ms, 500);
    assert_non_null(next_question());
    assert_int_equal(next_question()->kind, ZK_REQUEST_CREATE);
    assert_int_equal(next_question()->len, 0);
    close_session();
}

static void test_an_unwritten_service_is_created_after_500_ms(void **state)
{
    (void)state;
    expect_empty_create_after_500_ms("service");
}

static void test_an_unwritten_ephemeral_sequential_is_created_after_500_ms(void **state)
{
    (void)state;
    expect_empty_create_after_500_ms("ephemeral-sequential");
}

static void test_a_persistent_sequential_waits_for_its_first_write(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create_in("sequential", &ino);
    assert_true(list_is_empty(&timers));
    expect_silence();
    call_on(OP_WRITE, ino, fi, "job");
    assert_int_equal(next_question()->len, 3);
    close_session();
}

static void test_local_readers_get_a_new_file_from_memory(void **state)
{
    (void)state;
    uint64_t ino;
    const struct Stat stored = { .czxid = 9, .mzxid = 9, .pzxid = 9, .dataLength = 4 };
    const struct fuse_file_info writer = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_WRITE, ino, writer, "text");
    now_ms += 60000;
    pass_time();
    call((struct op){ .kind = OP_GETATTR, .ino = ino, .thread = THREAD + 1 });
    assert_int_equal(replied.entry.attr.st_size, 4);
    call((struct op){ .kind = OP_OPEN, .ino = ino, .has_file = true });
    const struct fuse_file_info reader = replied.file;
    call_on(OP_READ, ino, reader, NULL);
    assert_int_equal(replied.number, 4);
    expect_silence();

    call_on(OP_FLUSH, ino, writer, NULL);
    assert_int_equal(next_question()->len, 4);
    answer_stat("create /n", &stored);
    call_on(OP_READ, ino, reader, NULL);
    answer_reads(&stored, "text");
    assert_int_equal(replied.number, 4);
    assert_int_equal(count_events(EVENT_FILE_MODIFIED), 1);
    assert_int_equal(core->stats.events[EVENT_ATTRIB], 1);
    assert_int_equal(core->stats.events[EVENT_FILE_CHANGED], 0);
}

static void test_a_new_file_fails_once_its_directory_is_gone(void **state)
{
    (void)state;
    uint64_t ino;
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = "d" });
    answer_stat("create /d", &(struct Stat){ .czxid = 9, .mzxid = 9, .pzxid = 9 });
    const struct fuse_file_info fi = create(replied.entry.ino, "n", &ino);
    call_on(OP_WRITE, ino, fi, "x");
    cache_learn_gone(&core->cache, core_find_path(core, "/d"));
    static const enum op_kind kinds[] = { OP_FSYNC, OP_FLUSH, OP_WRITE };
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        call_on(kinds[i], ino, fi, "x");
        assert_int_equal(reply, ESTALE);
    }
    close_session();
}

static void test_a_failed_create_does_not_let_a_lookup_pass_another(void **state)
{
    (void)state;
    uint64_t failing;
    uint64_t closed;
    const struct fuse_file_info closed_fi = create(FUSE_ROOT_ID, "m", &closed);
    const struct fuse_file_info failing_fi = create(FUSE_ROOT_ID, "n", &failing);
    call_on(OP_WRITE, failing, failing_fi, "x");
    call_on(OP_FSYNC, failing, failing_fi, NULL);
    answer_rc("create /n", ZNOAUTH);
    call_on(OP_WRITE, closed, closed_fi, "x");
    call_on(OP_RELEASE, closed, closed_fi, NULL);
    call((struct op){ .kind = OP_LOOKUP, .ino = FUSE_ROOT_ID, .name = "m" });
    assert_int_equal(reply, NO_REPLY);
    answer_stat("create /m", &(struct Stat){ .czxid = 9, .mzxid = 9, .pzxid = 9, .dataLength = 1 });
    close_session();
}

static void test_a_scratch_file_needs_the_create_permission(void **state)
{
    (void)state;
    core->cache.table.root->perms = ZOO_PERM_READ;
    call_create(FUSE_ROOT_ID, "g.tmp");
    for (int i = 0; i < 2; i++) { /* for the permission, and for the ACL that it would inherit */
        answer("acl /", &(struct zkc_result){ .stat = &root_stat, .acl = &ZOO_READ_ACL_UNSAFE });
    }
    assert_int_equal(reply, EACCES);
}

/* >> n */
static struct fuse_file_info create_log(uint64_t *ino)
{
    call((struct op){ .kind = OP_CREATE,
                      .ino = FUSE_ROOT_ID,
                      .name = "n",
                      .has_file = true,
                      .file.flags = O_WRONLY | O_CREAT | O_APPEND });
    assert_int_equal(reply, 0);
    *ino = replied.entry.ino;
    return replied.file;
}

static void test_a_line_appended_during_the_create_is_stored_once(void **state)
{
    (void)state;
    uint64_t ino;
    const struct Stat stored = { .czxid = 9, .mzxid = 9, .pzxid = 9, .dataLength = 2 };
    const struct fuse_file_info fi = create_log(&ino);
    call_on(OP_WRITE, ino, fi, "1\n");
    now_ms += 1000;
    pass_time();
    assert_int_equal(next_question()->len, 2);
    call_on(OP_WRITE, ino, fi, "2\n");
    answer_stat("create /n", &stored);
    call_on(OP_FLUSH, ino, fi, NULL);
    answer_reads(&stored, "1\n");
    assert_int_equal(next_question()->len, 4);
    assert_memory_equal(next_question()->data, "1\n2\n", 4);
    close_session();
}

static void test_an_open_new_file_does_not_hide_the_znode_of_another_client(void **state)
{
    (void)state;
    uint64_t ino;
    const struct Stat root = { .czxid = 1, .mzxid = 1, .pzxid = 9, .numChildren = 2 };
    const struct Stat theirs = { .czxid = 9, .mzxid = 9, .pzxid = 9, .dataLength = 6 };
    create_log(&ino);
    run_notifier(
        (struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHILD_EVENT, .path = "/" });
    answer_names("names /", &root, "f,n");
    call((struct op){ .kind = OP_OPEN, .ino = ino, .has_file = true });
    answer_rc("multi /n", ZNODEEXISTS);
    answer_reads(&theirs, "theirs");
    drain_notifier();
    call_on(OP_READ, ino, replied.file, NULL);
    assert_int_equal(replied.number, theirs.dataLength);
}

static void test_a_write_that_fails_during_the_create_fails_the_close(void **state)
{
    (void)state;
    uint64_t ino;
    struct Stat empty = { .czxid = 9, .mzxid = 9, .pzxid = 9, .version = UNFINISHED_VERSION };
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_WRITE, ino, fi, "half");
    call((struct op){ .kind = OP_OPEN, .ino = ino, .has_file = true, .file.flags = O_WRONLY });
    call((struct op){ .kind = OP_WRITE,
                      .ino = ino,
                      .has_file = true,
                      .file = fi,
                      .bytes = "x",
                      .size = 1,
                      .offset = INT32_MAX });
    assert_int_equal(reply, EFBIG);
    answer_marked("multi /n", &empty);
    answer_reads(&empty, "");
    call_on(OP_FLUSH, ino, fi, NULL);
    assert_int_equal(reply, EFBIG);
}

static void test_the_event_helper_may_close_a_file_that_is_being_created(void **state)
{
    (void)state;
    uint64_t ino;
    create_log(&ino);
    call((struct op){ .kind = OP_RELEASE,
                      .thread = HIDDEN,
                      .ino = ino,
                      .has_file = true,
                      .file.fh = HANDLE_HELPER_FH });
    assert_int_equal(reply, 0);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_a_part_of_a_new_file_is_not_its_first_value),
        TEST(test_a_name_that_is_listed_and_not_read_yet_is_no_new_file),
        TEST(test_nor_is_it_a_scratch_file),
        TEST(test_a_lost_create_that_may_not_be_read_back_is_unknown),
        TEST(test_also_one_that_is_missing_and_is_refused_the_second_time),
        TEST(test_and_one_that_has_other_bytes),
        TEST(test_and_one_that_is_made_by_a_rename),
        TEST(test_a_name_that_an_unreadable_file_has_is_refused),
        TEST(test_a_new_file_that_is_read_late_raises_no_event),
        TEST(test_a_second_write_waits_for_the_znode_of_the_first),
        TEST(test_an_unwritten_service_is_created_after_500_ms),
        TEST(test_an_unwritten_ephemeral_sequential_is_created_after_500_ms),
        TEST(test_a_persistent_sequential_waits_for_its_first_write),
        TEST(test_local_readers_get_a_new_file_from_memory),
        TEST(test_a_new_file_fails_once_its_directory_is_gone),
        TEST(test_a_failed_create_does_not_let_a_lookup_pass_another),
        TEST(test_a_scratch_file_needs_the_create_permission),
        TEST(test_a_line_appended_during_the_create_is_stored_once),
        TEST(test_an_open_new_file_does_not_hide_the_znode_of_another_client),
        TEST(test_unknown_acl_of_the_directory_is_read_instead_of_creating_an_empty_file),
        TEST(test_a_write_that_fails_during_the_create_fails_the_close),
        TEST(test_the_event_helper_may_close_a_file_that_is_being_created),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
