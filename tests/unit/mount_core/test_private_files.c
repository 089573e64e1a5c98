/* SPDX-License-Identifier: Apache-2.0 */
/* Tests inherited ACLs, and private modes on a mount without the option posix. */
#include "tests/unit/mount_calls.h"

#include "client/base/acl_metadata.h"
#include "client/base/acl_text.h"
#include "fusefs/core/file/access.h"
#include "fusefs/core/file/posix.h"
#include "fusefs/core/read/inherit.h"

enum { ANN = 1000, BOB = 1001, GROUP = 50 };

static const struct metadata public = { .state = METADATA_NONE };

static struct metadata mode_of(uint16_t mode, uint32_t uid, uint32_t gid)
{
    return (struct metadata){ .state = METADATA_VALID, .mode = mode, .uid = uid, .gid = gid };
}

static void assert_metadata(struct metadata found, struct metadata expected)
{
    assert_true(metadata_is_equal(&found, &expected));
}

/* An empty `expected` stands for a hidden ACL. */
static void expect_inherited(const char *directory, const char *expected)
{
    struct ACL_vector shown = { 0, NULL };
    struct ACL_vector wanted = { 0, NULL };
    assert_int_equal(acl_parse(directory, strlen(directory), &shown), 0);
    assert_true(!*expected || acl_parse(expected, strlen(expected), &wanted) == 0);
    const struct inheritance *found = inherit_derive(core, &shown);
    assert_true(acl_has_same_grants(&found->acl, &wanted));
    inheritance_free(found);
    acl_free(&shown);
    acl_free(&wanted);
}

static void test_what_a_directory_passes_on(void **state)
{
    (void)state;
    expect_inherited("ip:10.0.0.1:cdrwa,digest:bob:HASH:r", "ip:10.0.0.1:cdrwa,digest:bob:HASH:r");
    expect_inherited("ip:10.0.0.1:cr,digest:bob:HASH:c", "ip:10.0.0.1:cdrwa,digest:bob:HASH:cd");
    expect_inherited("world:anyone:cr,digest:admin:x:cdrwa", "world:anyone:cdrwa");
    expect_inherited("ip:10.0.0.1:cr,digest:admin:x:cdrwa", "");
    core->identity = (struct identity){ .has_login = true, .name = "ann" };
    expect_inherited("world:anyone:cr", "world:anyone:cdr,auth::cdrwa");
    expect_inherited("sasl:ann:cdrwa", "sasl:ann:cdrwa");
}

static void test_intersection_admits_no_new_reader(void **state)
{
    (void)state;
    const struct metadata anns = mode_of(0640, ANN, GROUP);
    assert_metadata(posix_intersect(public, anns), anns);
    assert_metadata(posix_intersect(anns, public), anns);
    assert_metadata(posix_intersect(anns, mode_of(0604, ANN, GROUP)), mode_of(0600, ANN, GROUP));
    assert_metadata(posix_intersect(anns, mode_of(0640, ANN, 0)), mode_of(0600, ANN, 0));
    assert_metadata(posix_intersect(anns, mode_of(0640, BOB, GROUP)), mode_of(0640, 0, GROUP));
}

static void test_caller_is_judged_by_what_proc_shows(void **state)
{
    (void)state;
    const struct metadata m = mode_of(0640, ANN, GROUP);
    assert_int_equal(access_judge(m, BOB, BOB, S_IROTH, 0), ACCESS_DENIED);
    assert_int_equal(access_judge(m, BOB, BOB, S_IROTH, ACCESS_IS_MEMBER), ACCESS_ALLOWED);
    assert_int_equal(access_judge(m, BOB, BOB, S_IROTH, S_IROTH), ACCESS_ALLOWED);
    assert_int_equal(access_judge(m, BOB, BOB, S_IROTH, PROC_QUERY_UNKNOWN), ACCESS_UNDECIDED);
    assert_int_equal(access_judge(m, BOB, BOB, S_IWOTH, PROC_QUERY_UNKNOWN), ACCESS_DENIED);
    assert_int_equal(access_judge(m, BOB, GROUP, S_IROTH, PROC_QUERY_UNKNOWN), ACCESS_ALLOWED);
}

/* ---- a rename over a file with another mode -------------------------------------------------- */

/* Renames a scratch file of Bob's with mode 0600 over /f, which is Ann's and as private. */
static void begin_rename(void)
{
    uint64_t ino;
    struct ACL_vector acl = { 0, NULL };
    const struct metadata anns = mode_of(0600, ANN, 0);
    create(FUSE_ROOT_ID, "f.tmp", &ino);
    inode_find(&core->cache.table, ino)->metadata.stored = mode_of(0600, BOB, 0);
    call((struct op){ .kind = OP_RENAME,
                      .ino = FUSE_ROOT_ID,
                      .name = "f.tmp",
                      .new_dir = FUSE_ROOT_ID,
                      .new_name = "f" });
    answer_data("data /f", &old, "old text");
    assert_int_equal(acl_with_metadata(&ZOO_OPEN_ACL_UNSAFE, &anns, &acl), 0);
    answer("acl /f", &(struct zkc_result){ .rc = ZOK, .stat = &old, .acl = &acl });
    acl_free(&acl);
}

static void expect_set_acl(struct metadata m, int version, int rc)
{
    const struct zk_request *a = next_question();
    assert_string_equal(text_of(a), "set acl /f");
    assert_metadata(acl_metadata(a->acl), m);
    assert_int_equal(a->version, version);
    answer_rc("set acl /f", rc);
}

static void test_each_step_of_a_rename_depends_on_the_last(void **state)
{
    (void)state;
    begin_rename();
    expect_set_acl(mode_of(0600, 0, 0), old.aversion, ZOK);
    assert_int_equal(next_question()->steps[0].version, old.version);
    answer_rc("multi /f", ZOK);
    while (next_question()->kind != ZK_REQUEST_SET_ACL) {
        const struct zk_request *a = next_question();
        answer(text_of(a), &(struct zkc_result){ .rc = ZOPERATIONTIMEOUT });
    }
    expect_set_acl(mode_of(0600, BOB, 0), old.aversion + 1, ZOK);
    close_session();
    assert_int_equal(reply, 0);
}

static void test_refused_rename_restores_the_mode(void **state)
{
    (void)state;
    begin_rename();
    expect_set_acl(mode_of(0600, 0, 0), old.aversion, ZOK);
    answer_rc("multi /f", ZNOAUTH);
    expect_set_acl(mode_of(0600, ANN, 0), old.aversion + 1, ZOK);
    close_session();
    assert_int_equal(reply, EACCES);
}

static void test_rename_with_an_unknown_outcome_stays_narrow(void **state)
{
    (void)state;
    begin_rename();
    expect_set_acl(mode_of(0600, 0, 0), old.aversion, ZOK);
    answer_rc("multi /f", ZCONNECTIONLOSS);
    answer_rc("data /f", ZOPERATIONTIMEOUT);
    assert_int_equal(reply, EIO);
    expect_silence();
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_what_a_directory_passes_on),
        TEST(test_intersection_admits_no_new_reader),
        TEST(test_caller_is_judged_by_what_proc_shows),
        TEST(test_each_step_of_a_rename_depends_on_the_last),
        TEST(test_refused_rename_restores_the_mode),
        TEST(test_rename_with_an_unknown_outcome_stays_narrow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
