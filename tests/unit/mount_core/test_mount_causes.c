/* SPDX-License-Identifier: Apache-2.0 */
/* The cause that the log gives for a failed save or call. tests/e2e/mount/test_causes.py has those that need real locks. */
#include "tests/unit/mount_calls.h"

#include "fusefs/core/file/commit_sm.h"
#include "fusefs/core/file/handle.h"

enum { QUOTA_EXCEEDED = -125 };

static void expect_cause(enum log_level level, const char *name)
{
    char field[64];
    snprintf(field, sizeof(field), " cause=%s (", name);
    if (!strstr(last_logged[level], field)) {
        fail_msg("expected the cause %s in: %s", name, last_logged[level]);
    }
    last_logged[level][0] = '\0';
}

static void expect_failed_call(int err, const char *cause)
{
    assert_int_equal(reply, err);
    expect_cause(LOG_DEBUG, cause);
}

/* Call it after the close. The call and the dropped save must have the same cause. */
static void expect_failed_save(uint64_t ino, struct fuse_file_info fi, int err, const char *cause)
{
    expect_failed_call(err, cause);
    call_on(OP_RELEASE, ino, fi, NULL);
    expect_cause(LOG_WARN, cause);
}

static struct fuse_file_info write_file(int flags)
{
    const struct fuse_file_info fi = open_file(O_WRONLY | flags);
    call_on(OP_WRITE, file, fi, "new\n");
    return fi;
}

static struct fuse_file_info start_save(int flags)
{
    const struct fuse_file_info fi = write_file(flags);
    call_on(OP_FLUSH, file, fi, NULL);
    return fi;
}

static int tear_down(void **state)
{
    close_session();
    return world_end(state);
}

static void test_each_refusal_of_a_set_has_its_cause(void **state)
{
    static const struct {
        int rc;
        int err;
        const char *cause;
    } cases[] = {
        { ZBADVERSION, ESTALE, "conflict" },
        { ZNONODE, ESTALE, "deleted" },
        { ZNOAUTH, EACCES, "denied" },
        { ZBADARGUMENTS, EINVAL, "invalid" },
        { QUOTA_EXCEEDED, EDQUOT, "quota" },
        { ZNOTREADONLY, EROFS, "read_only" },
        { ZOPERATIONTIMEOUT, ETIMEDOUT, "timeout" },
        { ZUNIMPLEMENTED, EOPNOTSUPP, "unsupported" },
        { ZRUNTIMEINCONSISTENCY, EIO, "unexpected_reply" },
        { ZCLOSING, EIO, "unmounted" },
        { ZKC_OFFLINE, EHOSTDOWN, "offline" },
        { ZKC_NO_MEMORY, ENOMEM, "no_memory" },
        { ZKC_TOO_LARGE, EFBIG, "too_large" },
        { ZKC_WITHDRAWN, EINTR, "interrupted" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct fuse_file_info fi = start_save(O_TRUNC);
        answer_rc("set /f", cases[i].rc);
        expect_failed_save(file, fi, cases[i].err, cases[i].cause);
        tear_down(state);
        set_up(state);
    }
}

static void test_every_result_has_a_cause(void **state)
{
    (void)state;
    for (int rc = ZKC_WITHDRAWN; rc < ZOK; rc++) {
        assert_int_not_equal(failure_from_zk(rc).cause, CAUSE_UNKNOWN);
        assert_int_equal(failure_from_zk(rc).err, errno_of_inode(rc));
        assert_int_equal(failure_from_create(rc).err, errno_from_zk(rc));
    }
}

static void test_exhausted_retries_are_contention(void **state)
{
    (void)state;
    const struct fuse_file_info fi = start_save(O_APPEND);
    for (int i = 0; i < COMMIT_TRIES_MAX; i++) {
        answer_data("data /f", &old, "old text");
        answer_rc("set /f", ZBADVERSION);
    }
    expect_failed_save(file, fi, ESTALE, "contention");
}

static void test_a_failed_read_back_is_a_lost_reply(void **state)
{
    (void)state;
    const struct fuse_file_info fi = start_save(O_TRUNC);
    answer_rc("set /f", ZCONNECTIONLOSS);
    answer_rc("data /f", ZOPERATIONTIMEOUT);
    expect_failed_save(file, fi, EIO, "reply_lost");
}

static void test_a_lock_in_doubt_is_not_called_lost(void **state)
{
    (void)state;
    const struct fuse_file_info fi = write_file(O_TRUNC);
    handle_set_lock_state(handle_from_fh(core, fi.fh), HANDLE_LOCK_DOUBTFUL);
    call_on(OP_FLUSH, file, fi, NULL);
    expect_failed_save(file, fi, EIO, "lock_in_doubt");
}

static void test_the_server_can_find_the_lock_lost_first(void **state)
{
    (void)state;
    const struct fuse_file_info fi = write_file(O_TRUNC);
    handle_set_guard(handle_from_fh(core, fi.fh), xstrdup("/lock"));
    call_on(OP_FLUSH, file, fi, NULL);
    zoo_op_result_t results[2] = { { .err = ZNONODE } };
    answer("multi /lock", &(struct zkc_result){ .rc = ZNONODE, .results = results });
    expect_failed_save(file, fi, EIO, "lock_lost");
}

static void test_a_mapping_fails_an_appender(void **state)
{
    (void)state;
    struct fuse_file_info fi = write_file(O_APPEND);
    fi.writepage = 1;
    call_on(OP_WRITE, file, fi, "page");
    call_on(OP_FLUSH, file, fi, NULL);
    expect_failed_save(file, fi, EINVAL, "mapped_append");
}

static void test_an_unknown_outcome_after_a_takeover(void **state)
{
    (void)state;
    const struct fuse_file_info fi = start_save(O_TRUNC);
    replace_daemon();
    close_session();
    call_on(OP_FLUSH, file, fi, NULL);
    expect_failed_save(file, fi, EIO, "takeover");
}

static void test_a_successor_does_not_guess_a_cause(void **state)
{
    (void)state;
    const struct fuse_file_info fi = start_save(O_TRUNC);
    answer_rc("set /f", ZBADVERSION);
    replace_daemon();
    call_on(OP_RELEASE, file, fi, NULL);
    expect_cause(LOG_WARN, "before_takeover");
}

static void test_a_successor_knows_the_only_cause_of_an_errno(void **state)
{
    (void)state;
    const struct fuse_file_info fi = write_file(O_TRUNC);
    options.max_data = 1;
    call_on(OP_WRITE, file, fi, "longer text");
    replace_daemon();
    call_on(OP_FLUSH, file, fi, NULL);
    expect_failed_save(file, fi, EFBIG, "too_large");
}

static void test_an_unmount_drops_an_open_file(void **state)
{
    write_file(O_TRUNC);
    tear_down(state);
    expect_cause(LOG_WARN, "unmounted");
    set_up(state);
}

static void test_a_create_finds_no_directory(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_WRITE, ino, fi, "new");
    call_on(OP_FLUSH, ino, fi, NULL);
    answer_rc("create /n", ZNONODE);
    expect_failed_save(ino, fi, ENOENT, "parent_deleted");
}

static void test_a_create_finds_a_directory_of_its_name(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_WRITE, ino, fi, "new");
    call_on(OP_FLUSH, ino, fi, NULL);
    answer_rc("create /n", ZNODEEXISTS);
    answer_data("data /n", &root_stat, NULL);
    expect_failed_save(ino, fi, EEXIST, "name_taken");
}

static void test_a_create_finds_an_ephemeral_parent(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_FSYNC, ino, fi, NULL);
    answer_rc("create /n", ZNOCHILDRENFOREPHEMERALS);
    expect_failed_save(ino, fi, ENOTDIR, "wrong_type");
}

static void test_an_invalid_name_cannot_forge_a_line(void **state)
{
    (void)state;
    call_create(FUSE_ROOT_ID, "a\nb");
    assert_non_null(strstr(last_logged[LOG_DEBUG], "open failed path=/? errno=22: "));
    expect_failed_call(EINVAL, "invalid");
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_each_refusal_of_a_set_has_its_cause),
        TEST(test_every_result_has_a_cause),
        TEST(test_exhausted_retries_are_contention),
        TEST(test_a_failed_read_back_is_a_lost_reply),
        TEST(test_a_lock_in_doubt_is_not_called_lost),
        TEST(test_the_server_can_find_the_lock_lost_first),
        TEST(test_a_mapping_fails_an_appender),
        TEST(test_an_unknown_outcome_after_a_takeover),
        TEST(test_a_successor_does_not_guess_a_cause),
        TEST(test_a_successor_knows_the_only_cause_of_an_errno),
        TEST(test_an_unmount_drops_an_open_file),
        TEST(test_a_create_finds_no_directory),
        TEST(test_a_create_finds_a_directory_of_its_name),
        TEST(test_a_create_finds_an_ephemeral_parent),
        TEST(test_an_invalid_name_cannot_forge_a_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
