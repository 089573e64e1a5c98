/* SPDX-License-Identifier: Apache-2.0 */
/* What a mount remembers of the ACLs of the names that it has removed, and who is bound by them. */
#include "tests/unit/mount_calls.h"

#include "client/base/acl_text.h"
#include "fusefs/core/file/former_acl.h"
#include "fusefs/core/read/perms.h"
#include "client/auth_file.h"

enum { OTHER_THREAD = THREAD + 1 };

static void note(const char *path, const char *text)
{
    struct ACL_vector acl;
    assert_int_equal(acl_parse(text, strlen(text), &acl), 0);
    former_acl_note(core, path, &acl, THREAD);
    acl_free(&acl);
}

/* Returns the scheme of the first entry that mkdir sends for /d; "": none, so that of the option. */
static const char *scheme_of_mkdir(pid_t thread)
{
    static char scheme[16];
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = "d", .thread = thread });
    const struct zk_request *a = next_question();
    snprintf(scheme, sizeof(scheme), "%s", a && a->acl ? a->acl->data[0].id.scheme : "");
    answer_rc("create /d", ZNODEEXISTS);
    return scheme;
}

static void test_acl_that_the_mount_may_change_binds_everybody(void **state)
{
    (void)state;
    query_results[PROC_QUERY_PROCESS] = OTHER_THREAD;
    note("/d", "ip:10.0.0.1:cdrwa");
    assert_string_equal(scheme_of_mkdir(OTHER_THREAD), "ip");
}

static void test_other_acl_binds_all_but_a_known_other_process(void **state)
{
    (void)state;
    note("/d", "ip:10.0.0.1:r");
    assert_string_equal(scheme_of_mkdir(THREAD), "ip");
    assert_string_equal(scheme_of_mkdir(HIDDEN), "ip");
    query_results[PROC_QUERY_IS_SAME_PROCESS] = PROC_QUERY_UNKNOWN;
    assert_string_equal(scheme_of_mkdir(OTHER_THREAD), "ip");
    query_results[PROC_QUERY_PROCESS] = THREAD;
    query_results[PROC_QUERY_IS_SAME_PROCESS] = true;
    assert_string_equal(scheme_of_mkdir(OTHER_THREAD), "ip");
    query_results[PROC_QUERY_IS_SAME_PROCESS] = false;
    assert_string_equal(scheme_of_mkdir(OTHER_THREAD), "");
}

static void test_removal_of_a_plain_file_ends_the_record(void **state)
{
    (void)state;
    note("/d", "ip:10.0.0.1:cdrwa");
    note("/d", "world:anyone:cdrwa");
    assert_string_equal(scheme_of_mkdir(THREAD), "");
}

static void test_plain_file_is_deleted_in_one_round_trip(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" });
    assert_string_equal(text_of(next_question()), "acl /f");
    assert_string_equal(text_of(list_entry(questions.prev, struct zk_request, link)), "delete /f");
    close_session();
}

static void test_protected_file_stays_if_its_acl_is_not_read(void **state)
{
    (void)state;
    core_find_path(core, "/f")->perms |= PERMS_NARROW;
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" });
    answer_rc("acl /f", ZOPERATIONTIMEOUT);
    assert_int_equal(reply, ETIMEDOUT);
    expect_silence();
}

static void test_auth_stands_for_a_sasl_login_once(void **state)
{
    (void)state;
    char scheme[] = "sasl";
    char credentials[] = "alice:password";
    struct auth login = { .scheme = scheme, .credentials = credentials };
    struct ACL_vector shown;
    assert_int_equal(acl_parse("sasl:alice:cdrwa", strlen("sasl:alice:cdrwa"), &shown), 0);
    options.security.auths = (struct auth_list){ &login, 1 };
    core->identity = (struct identity){ .has_login = true, .name = "alice" };
    core->new_acl = &ZOO_CREATOR_ALL_ACL;
    bool is_plain = !perms_protect(core, "/f", &shown) && !perms_are_narrow(core, "/f", &shown);
    options.security.auths = (struct auth_list){ NULL, 0 };
    acl_free(&shown);
    assert_true(is_plain);
}

static void test_oldest_names_are_forgotten(void **state)
{
    (void)state;
    char path[32];
    for (int i = 0; i < 200000; i++) {
        snprintf(path, sizeof(path), "/queue/item-%010d", i);
        note(path, "ip:10.0.0.1:cdrwa");
    }
    assert_in_range(core->former_acls->bytes, FORMER_ACL_BYTES_MAX / 2, FORMER_ACL_BYTES_MAX);
    assert_null(former_acl_find(core, "/queue/item-0000000000"));
    assert_non_null(former_acl_find(core, "/queue/item-0000150000"));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_acl_that_the_mount_may_change_binds_everybody),
        TEST(test_other_acl_binds_all_but_a_known_other_process),
        TEST(test_removal_of_a_plain_file_ends_the_record),
        TEST(test_plain_file_is_deleted_in_one_round_trip),
        TEST(test_protected_file_stays_if_its_acl_is_not_read),
        TEST(test_auth_stands_for_a_sasl_login_once),
        TEST(test_oldest_names_are_forgotten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
