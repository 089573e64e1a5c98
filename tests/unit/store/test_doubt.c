/* SPDX-License-Identifier: Apache-2.0 */
/* What recovery does about a log that has lost acknowledged txns (D9 to D11). */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <string.h>

#include "common/log.h"
#include "server/store/doubt.h"
#include "server/store/epoch_file.h"
#include "server/store/number_file.h"
#include "server/store/rebuild.h"
#include "server/store/recovery.h"
#include "server/store/served.h"
#include "tests/lib/log_fixture.h"

static const char dir[] = "/d/version-2";
static const char log_path[] = "/d/version-2/log.1";
static const char mark_path[] = "/d/version-2/" DOUBT_MARK_NAME;

enum { LAST = 9 };
enum role { ONLY_VOTER, MEMBER };

struct outcome {
    int rc;
    bool is_in_doubt;
    int64_t last_zxid;
};

static struct outcome start(struct fake_fs *f, enum role role)
{
    const struct recovery_options options = { .data_dir = "/d",
                                              .log_dir = "/d",
                                              .frame_bytes_max = 1 << 20,
                                              .is_locked = true,
                                              .has_others = role == MEMBER,
                                              .is_only_voter = role == ONLY_VOTER };
    struct recovery r;
    int rc = recovery_run(fake_fs_ops(f), &options, &r);
    const struct outcome outcome = { rc, r.is_in_doubt, r.last_zxid };
    recovery_fini(&r);
    return outcome;
}

static int64_t read_mark(struct fake_fs *f)
{
    return doubt_read_mark(fake_fs_ops(f), dir);
}

/* Commits the txns 1 to LAST one by one. Returns the size of the log before the last one. */
static size_t serve(struct fake_fs *f, bool force_sync)
{
    const struct txnlog_options options = { .moves_mark = true, .force_sync = force_sync };
    assert_int_equal(start(f, ONLY_VOTER).rc, 0);
    struct txnlog *log = txnlog_new(fake_fs_ops(f), dir, &options, 0);
    size_t size = 0;
    for (int64_t zxid = 1; zxid <= LAST; zxid++) {
        size = zxid > 1 ? fixture_size(f, log_path) : 0;
        assert_int_equal(fixture_append(log, zxid), 0);
        assert_int_equal(read_mark(f), force_sync ? zxid - 1 : 0);
        assert_int_equal(txnlog_commit(log), 0);
        assert_int_equal(read_mark(f), force_sync ? zxid : 0);
    }
    txnlog_free(log);
    return size;
}

static void test_D10_a_log_without_syncs_does_not_move_the_mark(void **state)
{
    fixture_cut(*state, log_path, serve(*state, false));
    assert_int_equal(start(*state, ONLY_VOTER).rc, 0);
}

static void test_D10_damage_never_raises_the_mark(void **state)
{
    serve(*state, true);
    for (size_t i = 0; i < fixture_size(*state, mark_path); i++) {
        fixture_flip(*state, mark_path, i);
        assert_in_range(read_mark(*state), 0, LAST);
        assert_int_equal(doubt_set_mark(fake_fs_ops(*state), dir, LAST), 0);
    }
}

static void test_D10_a_torn_write_keeps_the_earlier_mark(void **state)
{
    static const char torn[] = "0000000000000009 fffffffffffffff7\n";
    serve(*state, true);
    fake_fs_put(*state, mark_path, torn, sizeof(torn) - 1);
    assert_int_equal(read_mark(*state), 8);
}

static void test_D10_an_intended_cut_leaves_no_doubt(void **state)
{
    serve(*state, true);
    assert_int_equal(rebuild_truncate(fake_fs_ops(*state), dir, dir, 5, FIXTURE_ENTRY_MAX), 0);
    assert_int_equal(read_mark(*state), 5);
    assert_false(start(*state, MEMBER).is_in_doubt);
}

static void test_D9_the_doubt_outlasts_a_second_start(void **state)
{
    const struct fsops *fs = fake_fs_ops(*state);
    fixture_cut(*state, log_path, serve(*state, true));
    assert_int_equal(epochs_write_current(fs, dir, 3), 0);
    for (int i = 0; i < 2; i++) {
        const struct outcome found = start(*state, MEMBER);
        assert_true(found.rc == 0 && found.is_in_doubt && found.last_zxid == LAST - 1);
    }
    int64_t epoch = -1;
    assert_int_equal(number_file_read(fs, dir, "currentEpoch", &epoch), 0);
    assert_int_equal(epoch, 0);
    assert_int_equal(doubt_end(fs, dir), 0);
    assert_false(start(*state, MEMBER).is_in_doubt);
}

static void test_D9_a_torn_txn_that_was_not_acked_leaves_no_doubt(void **state)
{
    fixture_cut(*state, log_path, serve(*state, true) + 20);
    assert_int_equal(doubt_lower_mark(fake_fs_ops(*state), dir, LAST - 1), 0);
    const struct outcome found = start(*state, MEMBER);
    assert_true(found.rc == 0 && !found.is_in_doubt);
}

static void damage_above_the_mark(struct fake_fs *f)
{
    serve(f, true);
    fixture_flip(f, log_path, fixture_size(f, log_path) - 5);
    assert_int_equal(doubt_lower_mark(fake_fs_ops(f), dir, LAST - 1), 0);
}

static void test_D9_a_cut_of_a_whole_txn_leaves_doubt_even_above_the_mark(void **state)
{
    damage_above_the_mark(*state);
    assert_true(start(*state, MEMBER).is_in_doubt);
}

static void test_D11_an_only_voter_starts_despite_damage_above_the_mark(void **state)
{
    damage_above_the_mark(*state);
    const struct outcome found = start(*state, ONLY_VOTER);
    assert_true(found.rc == 0 && found.last_zxid == LAST - 1);
}

static void test_D11_an_only_voter_changes_nothing_until_the_operator_consents(void **state)
{
    size_t size = serve(*state, true) + 20;
    fixture_cut(*state, log_path, size);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(start(*state, ONLY_VOTER).rc, -ENODATA);
        assert_int_equal(fixture_size(*state, log_path), size);
    }
    assert_int_equal(doubt_begin(fake_fs_ops(*state), dir), 0);
    assert_int_equal(start(*state, ONLY_VOTER).rc, 0);
    assert_int_equal(read_mark(*state), LAST - 1);
    assert_int_equal(doubt_exists(fake_fs_ops(*state), dir), 0);
}

static int mark_error; /* with which the mark cannot be opened for writing */

static int open_unless_mark(void *ctx, const char *path, enum fs_mode mode)
{
    bool fails = mark_error != 0 && mode != FS_READ && strcmp(path, mark_path) == 0;
    return fails ? -mark_error : fake_fs_ops(ctx)->open(ctx, path, mode);
}

static void test_D10_an_unwritable_mark_stops_a_server_but_no_tool(void **state)
{
    serve(*state, true);
    struct fsops fs = *fake_fs_ops(*state);
    fs.open = open_unless_mark;
    mark_error = EACCES;
    struct recovery_options options = { .data_dir = "/d", .log_dir = "/d", .frame_bytes_max = 99 };
    struct recovery r;
    assert_int_equal(recovery_run(&fs, &options, &r), -EACCES);
    assert_non_null(strstr(r.error, DOUBT_MARK_NAME));
    recovery_fini(&r);
    options.is_offline = true;
    assert_int_equal(recovery_run(&fs, &options, &r), 0);
    recovery_fini(&r);
}

static int commit_with(struct txnlog *log, int64_t zxid, int error)
{
    mark_error = error;
    assert_int_equal(fixture_append(log, zxid), 0);
    return txnlog_commit(log);
}

static void test_D10_no_commit_succeeds_without_moving_the_mark(void **state)
{
    const struct txnlog_options options = { .moves_mark = true, .force_sync = true };
    assert_int_equal(start(*state, ONLY_VOTER).rc, 0);
    struct fsops fs = *fake_fs_ops(*state);
    fs.open = open_unless_mark;
    struct txnlog *log = txnlog_new(&fs, dir, &options, 0);
    assert_int_equal(commit_with(log, 1, 0), 0);
    assert_int_equal(commit_with(log, 2, EMFILE), 0);
    assert_int_equal(read_mark(*state), 2);
    assert_int_equal(fs.unlink(fs.ctx, mark_path), 0);
    assert_int_equal(commit_with(log, 3, 0), 0);
    assert_int_equal(read_mark(*state), 3);
    assert_int_equal(commit_with(log, 4, EACCES), -EACCES);
    txnlog_free(log);
}

static void test_D9_a_member_that_has_served_and_is_empty_is_in_doubt(void **state)
{
    const struct fsops *fs = fake_fs_ops(*state);
    assert_int_equal(served_record(fs, "/d"), 0);
    assert_false(start(*state, ONLY_VOTER).is_in_doubt);
    assert_true(start(*state, MEMBER).is_in_doubt);
    assert_int_equal(epochs_write_accepted(fs, dir, 1), 0);
    assert_true(start(*state, MEMBER).is_in_doubt);
    assert_int_equal(doubt_end(fs, dir), 0);
    assert_false(start(*state, MEMBER).is_in_doubt);
}

static void test_D9_the_marker_of_initialize_does_not_make_a_member_new(void **state)
{
    assert_int_equal(served_record(fake_fs_ops(*state), "/d"), 0);
    fake_fs_put(*state, "/d/initialize", "", 0);
    const struct outcome found = start(*state, MEMBER);
    assert_true(found.rc == 0 && found.is_in_doubt);
}

#define ON_A_DISK(test) cmocka_unit_test_setup_teardown(test, fixture_setup, fixture_teardown)

int main(void)
{
    log_set_level(LOG_ERROR);
    const struct CMUnitTest tests[] = {
        ON_A_DISK(test_D10_a_log_without_syncs_does_not_move_the_mark),
        ON_A_DISK(test_D10_damage_never_raises_the_mark),
        ON_A_DISK(test_D10_a_torn_write_keeps_the_earlier_mark),
        ON_A_DISK(test_D10_an_intended_cut_leaves_no_doubt),
        ON_A_DISK(test_D9_the_doubt_outlasts_a_second_start),
        ON_A_DISK(test_D9_a_torn_txn_that_was_not_acked_leaves_no_doubt),
        ON_A_DISK(test_D9_a_cut_of_a_whole_txn_leaves_doubt_even_above_the_mark),
        ON_A_DISK(test_D11_an_only_voter_starts_despite_damage_above_the_mark),
        ON_A_DISK(test_D11_an_only_voter_changes_nothing_until_the_operator_consents),
        ON_A_DISK(test_D10_an_unwritable_mark_stops_a_server_but_no_tool),
        ON_A_DISK(test_D10_no_commit_succeeds_without_moving_the_mark),
        ON_A_DISK(test_D9_a_member_that_has_served_and_is_empty_is_in_doubt),
        ON_A_DISK(test_D9_the_marker_of_initialize_does_not_make_a_member_new),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
