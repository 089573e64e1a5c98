/* SPDX-License-Identifier: Apache-2.0 */
/* Disks that are missing, empty or old: what a server takes for all that it has acknowledged. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "server/store/log_pair.h"
#include "server/store/rebuild.h"
#include "server/store/recovery.h"
#include "server/store/snapshot_tree.h"
#include "tests/lib/log_fixture.h"

#define SNAPSHOTS "/d/s/version-2"
#define LOGS      "/d/l/version-2"

static const struct recovery_options two_disks = {
    .data_dir = "/d/s",
    .log_dir = "/d/l",
    .frame_bytes_max = 1048575,
    .tree = { .hash_seed = 7 },
};

/* What a start finds: the last zxid, or the error. Its text has to have reason in it. */
static int64_t start(struct fake_fs *f, const struct recovery_options *opts, const char *reason)
{
    struct recovery out;
    int rc = recovery_run(fake_fs_ops(f), opts, &out);
    int64_t result = rc == 0 ? out.last_zxid : rc;
    assert_true(rc == 0 || strstr(out.error, reason) != NULL);
    assert_int_equal(rc == 0 && out.abstains, result == -1);
    recovery_fini(&out);
    return result;
}

static struct recovery_options in_ensemble(const struct recovery_options *opts)
{
    struct recovery_options member = *opts;
    member.has_others = true;
    return member;
}

/* As a server does it when it has logged enough. */
static void write_snapshot(struct fake_fs *f, const struct recovery_options *opts)
{
    struct recovery out;
    assert_int_equal(recovery_run(fake_fs_ops(f), opts, &out), 0);
    assert_int_equal(snapshot_write_tree(fake_fs_ops(f), out.snapshot_dir, out.tree, NULL, 0), 0);
    recovery_fini(&out);
}

/* snapshot.0, snapshot.5 and log.1 to 9, on two disks. */
static void fill(struct fake_fs *f)
{
    assert_int_equal(start(f, &two_disks, ""), 0);
    fixture_write_log(f, LOGS, 1, 5);
    write_snapshot(f, &two_disks);
    fixture_write_log(f, LOGS, 6, 9);
    assert_int_equal(start(f, &two_disks, ""), 9);
}

static void remove_logs(struct fake_fs *f, const char *dir)
{
    const char *const names[] = { "log.1", "log.6", "logId" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        char *path = fs_join(dir, names[i]);
        if (fake_fs_has(f, path)) {
            fake_fs_remove(f, path);
        }
        free(path);
    }
}

static void test_log_disk_that_is_not_mounted(void **state)
{
    struct fake_fs *f = *state;
    struct recovery_options member = in_ensemble(&two_disks);
    fill(f);
    remove_logs(f, LOGS);
    assert_int_equal(start(f, &two_disks, "zkserver restore " SNAPSHOTS "/snapshot.5"), -ENODATA);
    assert_int_equal(start(f, &member, "which was in " LOGS ". Is its disk mounted"), -ENODATA);
    assert_int_equal(start(f, &member, "zkserver initialize --force --join"), -ENODATA);
}

/* Also when nothing but snapshot.0 was ever written beside it. */
static void test_log_disk_of_a_young_server(void **state)
{
    struct fake_fs *f = *state;
    assert_int_equal(start(f, &two_disks, ""), 0);
    fixture_write_log(f, LOGS, 1, 5);
    remove_logs(f, LOGS);
    assert_int_equal(start(f, &two_disks, "Is its disk mounted"), -ENODATA);
}

static void test_data_log_dir_lost_from_the_configuration(void **state)
{
    struct fake_fs *f = *state;
    struct recovery_options opts = two_disks;
    opts.log_dir = opts.data_dir;
    fill(f);
    assert_int_equal(start(f, &opts, "which was in " LOGS), -ENODATA);
    assert_int_equal(start(f, &two_disks, ""), 9);
}

static void test_data_log_dir_changed_before_anything_was_logged(void **state)
{
    struct fake_fs *f = *state;
    struct recovery_options opts = two_disks;
    opts.log_dir = opts.data_dir;
    assert_int_equal(start(f, &opts, ""), 0);
    assert_int_equal(start(f, &two_disks, ""), 0);
    fixture_write_log(f, LOGS, 1, 5);
    assert_int_equal(start(f, &two_disks, ""), 5);
}

/* A log that was moved with `mv log.*`. */
static void test_log_that_was_moved_by_hand(void **state)
{
    struct fake_fs *f = *state;
    struct recovery_options opts = two_disks;
    fill(f);
    opts.log_dir = "/d/new";
    fake_fs_make_dir(f, "/d/new");
    fake_fs_make_dir(f, "/d/new/version-2");
    remove_logs(f, LOGS);
    fixture_write_log(f, "/d/new/version-2", 1, 9);
    assert_int_equal(start(f, &opts, ""), 9);
    remove_logs(f, "/d/new/version-2");
    assert_int_equal(start(f, &opts, "which was in /d/new/version-2"), -ENODATA);
}

/* The member has gone on without that disk, which now comes back. */
static void test_old_log_disk_that_comes_back(void **state)
{
    struct fake_fs *f = *state;
    fill(f);
    fake_fs_put(f, LOGS "/logId", "4711", 4);
    assert_int_equal(start(f, &two_disks, "has another log than"), -ENODATA);
}

/* By Apache, or before there were numbers. */
static void forget_pair(struct fake_fs *f)
{
    fake_fs_remove(f, SNAPSHOTS "/expectedLog");
    fake_fs_remove(f, LOGS "/logId");
}

static void test_directories_without_a_number(void **state)
{
    struct fake_fs *f = *state;
    struct recovery_options member = in_ensemble(&two_disks);
    fill(f);
    forget_pair(f);
    assert_int_equal(start(f, &member, ""), 9);
    assert_true(fake_fs_has(f, SNAPSHOTS "/expectedLog"));

    /* Several snapshots and no log: a lost disk, or a member that got a snapshot and nothing after it. */
    forget_pair(f);
    remove_logs(f, LOGS);
    assert_int_equal(start(f, &member, ""), -1);
    assert_int_equal(start(f, &member, ""), -1);
    assert_int_equal(start(f, &two_disks, "has 2 snapshots, but there is no"), -ENODATA);

    /* One snapshot is a backup that was put there. */
    fake_fs_remove(f, SNAPSHOTS "/snapshot.0");
    assert_int_equal(start(f, &member, ""), 5);
}

static void test_member_that_has_just_got_a_snapshot(void **state)
{
    struct fake_fs *f = *state;
    struct recovery_options member = in_ensemble(&two_disks);
    fill(f);
    write_snapshot(f, &two_disks);
    assert_int_equal(rebuild_from_snapshot(fake_fs_ops(f), SNAPSHOTS, LOGS, 9), 0);
    assert_int_equal(start(f, &member, ""), 9);
    assert_int_equal(start(f, &two_disks, ""), 9);
}

/* ---- db.autocreate --------------------------------------------------------------------------- */

static void test_empty_disk_does_not_vote(void **state)
{
    struct fake_fs *f = *state;
    struct recovery_options member = in_ensemble(&two_disks);
    member.needs_marker = true;
    assert_int_equal(start(f, &member, ""), -1);
    assert_false(fake_fs_has(f, SNAPSHOTS "/snapshot.0"));
    assert_int_equal(start(f, &member, ""), -1);
    struct recovery_options alone = two_disks;
    alone.needs_marker = true;
    assert_int_equal(start(f, &alone, "zkserver initialize"), -ENODATA);

    fake_fs_put(f, "/d/l/initialize", "", 0);
    assert_int_equal(start(f, &member, ""), 0);
    assert_false(fake_fs_has(f, "/d/l/initialize"));
    assert_int_equal(start(f, &member, ""), 0);
}

/* The marker is no permission for a later loss. */
static void test_marker_is_removed_beside_a_database(void **state)
{
    struct fake_fs *f = *state;
    fill(f);
    fake_fs_put(f, "/d/l/initialize", "", 0);
    fake_fs_put(f, "/d/l/join", "", 0);
    assert_int_equal(start(f, &two_disks, ""), 9);
    assert_false(fake_fs_has(f, "/d/l/initialize"));
    assert_false(fake_fs_has(f, "/d/l/join"));
}

static void test_member_that_is_to_join_does_not_vote(void **state)
{
    struct fake_fs *f = *state;
    struct recovery_options member = in_ensemble(&two_disks);
    fake_fs_make_dir(f, "/d/l");
    fake_fs_put(f, "/d/l/join", "", 0);
    assert_int_equal(start(f, &member, ""), -1);
    assert_int_equal(start(f, &member, ""), -1);
}

/* ---- another history ------------------------------------------------------------------------- */

static void test_wrong_digest_keeps_a_member_from_voting(void **state)
{
    struct fake_fs *f = *state;
    struct recovery_options member = in_ensemble(&two_disks);
    assert_int_equal(start(f, &two_disks, ""), 0);
    struct buf entry = BUF_EMPTY;
    fixture_entry(&entry, 1, 3);
    put_int(&entry, 2);
    put_long(&entry, 4711);
    struct txnlog *log = txnlog_new(fake_fs_ops(f), LOGS, &fixture_log_options, 0);
    assert_int_equal(txnlog_append(log, 1, buf_head(&entry), buf_readable(&entry)), 0);
    assert_int_equal(txnlog_commit(log), 0);
    txnlog_free(log);
    buf_fini(&entry);
    assert_int_equal(start(f, &member, ""), -1);
    assert_int_equal(start(f, &two_disks, "different histories"), -EBADMSG);
    assert_true(fake_fs_has(f, LOGS "/log.1"));
}

int main(void)
{
#define T(test) cmocka_unit_test_setup_teardown(test, fixture_setup, fixture_teardown)
    const struct CMUnitTest tests[] = {
        T(test_log_disk_that_is_not_mounted),
        T(test_log_disk_of_a_young_server),
        T(test_data_log_dir_lost_from_the_configuration),
        T(test_data_log_dir_changed_before_anything_was_logged),
        T(test_log_that_was_moved_by_hand),
        T(test_old_log_disk_that_comes_back),
        T(test_directories_without_a_number),
        T(test_member_that_has_just_got_a_snapshot),
        T(test_empty_disk_does_not_vote),
        T(test_marker_is_removed_beside_a_database),
        T(test_member_that_is_to_join_does_not_vote),
        T(test_wrong_digest_keeps_a_member_from_voting),
    };
#undef T
    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
