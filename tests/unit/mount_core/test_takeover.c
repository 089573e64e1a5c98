/* SPDX-License-Identifier: Apache-2.0 */
/* The core's state is saved after any step, and restored in a new core. */
#include "fusefs/core/file/handle.h"
#include "fusefs/core/lock/lockers.h"
#include "fusefs/core/read/rescan.h"
#include "fusefs/core/tree/watch_gap.h"
#include "tests/unit/mount_calls.h"

#include "common/xalloc.h"

static const struct Stat others = { .czxid = 5,
                                    .mzxid = 8,
                                    .pzxid = 5,
                                    .version = 3,
                                    .dataLength = 9 };
static const struct Stat ours = { .czxid = 5,
                                  .mzxid = 9,
                                  .pzxid = 5,
                                  .version = 4,
                                  .dataLength = 14 };

/* Returns the first request with that text. The successor has others, which stay unanswered. */
static struct zk_request *find_request(const char *text)
{
    catch_up();
    list_for_each (l, &questions) {
        struct zk_request *a = list_entry(l, struct zk_request, link);
        if (strcmp(text_of(a), text) == 0) {
            return a;
        }
    }
    return NULL;
}

static void answer_reads(const struct Stat *stat, const char *bytes)
{
    const struct zkc_result result = { .stat = stat,
                                       .names = &(struct String_vector){ 0, NULL },
                                       .value = bytes,
                                       .value_len = (int)strlen(bytes) };
    for (struct zk_request *a; (a = find_request("data /f")) || (a = find_request("names /f"));) {
        answer_request(a, &result);
    }
}

static void answer_set(const char *bytes, int version)
{
    struct zk_request *a = find_request("set /f");
    if (!a) {
        fail_msg("%s is not sent", bytes);
        return;
    }
    assert_int_equal(a->version, version);
    assert_int_equal(a->len, strlen(bytes));
    assert_memory_equal(a->data, bytes, strlen(bytes));
    assert_int_equal(reply, NO_REPLY);
    answer_request(a, &(struct zkc_result){ .stat = &ours, .value_len = -1 });
}

static void expect_retry(void)
{
    answer_reads(&others, "old text!");
    answer_set("old text!line\n", others.version);
    assert_int_equal(reply, 0);
}

static void repeat_flush(struct fuse_file_info fi)
{
    fi.lock_owner = THREAD;
    call((struct op){
        .kind = OP_FLUSH, .ino = file, .has_file = true, .file = fi, .is_begun = true });
}

static struct fuse_file_info send_append(void)
{
    struct fuse_file_info fi = open_file(O_WRONLY | O_APPEND);
    call_on(OP_WRITE, file, fi, "line\n");
    call_on(OP_FLUSH, file, fi, NULL);
    answer_reads(&old, "old text");
    return fi;
}

static int tear_down(void **state)
{
    close_session();
    return world_end(state);
}

static void test_append_survives_between_a_conflict_and_its_retry(void **state)
{
    (void)state;
    struct fuse_file_info fi = send_append();
    answer_rc("set /f", ZBADVERSION);
    replace_daemon();
    repeat_flush(fi);
    expect_retry();
}

static void test_append_in_flight_is_not_repeated(void **state)
{
    (void)state;
    struct fuse_file_info fi = send_append();
    replace_daemon();
    repeat_flush(fi);
    answer_reads(&others, "old textline\n");
    assert_int_equal(reply, 0);
    assert_null(find_request("set /f"));
}

/* A second setData could overwrite a new file that another client has given the name. */
static void test_rewrite_in_flight_of_a_deleted_file_is_not_repeated(void **state)
{
    (void)state;
    struct fuse_file_info fi = open_file(O_WRONLY | O_TRUNC);
    call_on(OP_WRITE, file, fi, "new");
    call_on(OP_FLUSH, file, fi, NULL);
    replace_daemon();
    repeat_flush(fi);
    answer_request(find_request("data /f"), &(struct zkc_result){ .rc = ZNONODE, .value_len = -1 });
    assert_null(find_request("set /f"));
    assert_int_equal(reply, ESTALE);
}

static void test_unfinished_rescan_is_saved(void **state)
{
    (void)state;
    core->notified_zxid = old.mzxid;
    rescan_note_gap(core, core->cache.table.root);
    replace_daemon();
    assert_true(watch_gap_take(&core->cache.table.root->dir.gaps, "f", others.mzxid));
}

/* A read that repeats its load ends the pass in a step that neither takes nor drops a reference. */
static void test_pass_that_a_lock_has_ended_is_saved(void **state)
{
    (void)state;
    struct record_log log = { .grow = grow_log };
    uint64_t fh = open_file(O_RDONLY).fh;
    struct handle *h = handle_from_fh(core, fh);
    lockers_note(core, THREAD, LOCKER_LOCK);
    mount_save(core, &log, true);
    assert_true(lockers_end_pass(h, (struct locker_read){ .thread = THREAD }));
    mount_save(core, &log, false);
    restore_daemon(log.bytes, log.len);
    h = handle_from_fh(core, fh);
    assert_true(h->reader.pass.is_outdated);
    assert_int_equal(h->reader.last_lock, lockers_last(core->lockers, THREAD, LOCKER_LOCK));
}

/* The file has the state of the first test, as version 1 saved it. It is never rewritten. */
static void test_state_of_version_1_is_read(void **state)
{
    (void)state;
    enum { BYTES_MAX = 4096 };
    uint8_t *log = xmalloc(BYTES_MAX);
    FILE *saved = fopen("tests/data/takeover/records-1", "rb");
    assert_non_null(saved);
    size_t len = fread(log, 1, BYTES_MAX, saved);
    fclose(saved);
    restore_daemon(log, len);
    file = 2;
    repeat_flush((struct fuse_file_info){ .fh = 1 });
    expect_retry();
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_append_survives_between_a_conflict_and_its_retry),
        TEST(test_append_in_flight_is_not_repeated),
        TEST(test_rewrite_in_flight_of_a_deleted_file_is_not_repeated),
        TEST(test_unfinished_rescan_is_saved),
        TEST(test_pass_that_a_lock_has_ended_is_saved),
        TEST(test_state_of_version_1_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
