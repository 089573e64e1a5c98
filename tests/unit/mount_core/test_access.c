/* SPDX-License-Identifier: Apache-2.0 */
/* No open succeeds that the kernel may have checked against a directory's old mode. */
#include "tests/unit/mount_calls.h"

#include "client/base/acl_text.h"

enum { OTHER = 1001 };

static const struct Stat changed = { .czxid = 1,
                                     .mzxid = 8,
                                     .pzxid = 5,
                                     .version = 1,
                                     .aversion = 1,
                                     .numChildren = 1 };

static int set_up_access(void **state)
{
    set_up(state);
    open_file(O_RDONLY);
    options.posix = core->cache.checks_modes = true;
    core->cache.table.root->metadata.stored.state = METADATA_NONE;
    core_find_path(core, "/f")->metadata.stored.state = METADATA_NONE;
    return 0;
}

static int open_as(uid_t uid, pid_t thread)
{
    call((struct op){
        .kind = OP_OPEN, .ino = file, .thread = thread, .uid = uid, .gid = uid, .has_file = true });
    return reply;
}

/* The root has had a chmod during a gap, and waits to be read again. */
static void open_after_a_gap(const char *mode)
{
    char text[96];
    struct ACL_vector acl;
    snprintf(text, sizeof(text), "world:anyone:cdrwa,digest:zkfs1;mode=%s;uid=0;gid=0:-:", mode);
    assert_int_equal(acl_parse(text, strlen(text), &acl), 0);
    watch_state_step(&core->cache.table.root->watch, WATCH_DATA_FIRED);
    assert_int_equal(open_as(0, THREAD), 0);
    assert_int_equal(open_as(OTHER, THREAD), NO_REPLY);
    answer_data("data /", &changed, NULL);
    answer("acl /", &(struct zkc_result){ .rc = ZOK, .stat = &changed, .acl = &acl });
    answer_data("data /", &changed, NULL);
    acl_free(&acl);
}

static void test_each_thread_walks_a_closed_directory_again(void **state)
{
    (void)state;
    open_after_a_gap("0750");
    assert_int_equal(reply, ESTALE);
    assert_int_equal(open_as(OTHER, THREAD), 0); /* by a supplementary group, as the kernel knows */
    assert_int_equal(open_as(OTHER, THREAD + 1), ESTALE);
    assert_int_equal(open_as(0, THREAD + 2), 0);
    now_ms += 2000;
    assert_int_equal(open_as(OTHER, THREAD + 3), 0);
}

static void test_directory_that_stays_open_costs_no_retry(void **state)
{
    (void)state;
    open_after_a_gap("0711");
    assert_int_equal(reply, 0);
}

static void test_open_fails_if_the_mode_cannot_be_read(void **state)
{
    (void)state;
    watch_state_step(&core->cache.table.root->watch, WATCH_DATA_FIRED);
    open_as(OTHER, THREAD);
    answer_rc("data /", ZOPERATIONTIMEOUT);
    assert_int_equal(reply, ETIMEDOUT);
    close_session();
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up_access, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_each_thread_walks_a_closed_directory_again),
        TEST(test_directory_that_stays_open_costs_no_retry),
        TEST(test_open_fails_if_the_mode_cannot_be_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
