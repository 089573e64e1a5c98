/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <sqlite3.h>

#include "common/xalloc.h"
#include "client/security.h"
#include "fusefs/cache/cache_db.h"
#include "fusefs/cache/record.h"

#define HOSTS "zk1:2181,zk2:2181/app"

static char dir[64];
static char file[80];
static const struct security anonymous;

static int make_dir(void **state)
{
    (void)state;
    snprintf(dir, sizeof(dir), "/tmp/zkfs-cache-XXXXXX");
    assert_non_null(mkdtemp(dir));
    snprintf(file, sizeof(file), "%s/tree.db", dir);
    return 0;
}

static int remove_dir(void **state)
{
    (void)state;
    unlink(file);
    return rmdir(dir);
}

/* error may be NULL if none is expected. */
static struct cache_db *open_for(const char *hosts, char **error)
{
    const struct cache_db_setup setup = { dir, hosts, "/", &anonymous };
    struct cache_db *db = NULL;
    char *text = NULL;
    assert_int_equal(cache_db_open(&setup, &db, &text), 0);
    if (error) {
        *error = text;
    } else if (text) {
        fail_msg("%s", text);
    }
    return db;
}

static const char *const paths[] = { "/", "/a", "/a/b" };

/* Gives every znode this value, and the copy this time. */
static int store(struct cache_db *db, const char *value, int64_t synced_ms)
{
    struct list changes;
    char *error = NULL;
    list_init(&changes);
    for (size_t i = 0; i < 3; i++) {
        const struct record r = { .parts = RECORD_STAT | RECORD_DATA, .data = slice_of_str(value) };
        struct mirror_change *change = xcalloc(1, sizeof(*change) + strlen(paths[i]) + 1);
        memcpy(change->path, paths[i], strlen(paths[i]));
        assert_true(record_encode(&r, &change->record));
        list_push_back(&changes, &change->link);
    }
    int err = cache_db_commit(db, &changes, synced_ms, &error);
    mirror_free_changes(&changes);
    free(error);
    return err;
}

static void store_first(void)
{
    struct cache_db *db = open_for(HOSTS, NULL);
    assert_int_equal(store(db, "first", 1), 0);
    cache_db_close(db);
}

static void check_value(void *arg, const struct zkc_result *result)
{
    assert_int_equal(result->rc, ZOK);
    assert_int_equal(result->value_len, strlen(arg));
    assert_memory_equal(result->value, arg, strlen(arg));
}

static void assert_values(struct cache_db *db, const char *value)
{
    char *error = NULL;
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(
            cache_db_read(db, MIRROR_GET, paths[i], check_value, (void *)value, &error), 0);
    }
}

static void assert_ignored(const char *hosts, const char *cause)
{
    char *error = NULL;
    struct cache_db *db = open_for(hosts, &error);
    assert_true(error && strstr(error, cause));
    assert_int_equal(cache_db_synced_ms(db), 0);
    cache_db_close(db);
    free(error);
}

static void run_sql(const char *text)
{
    sqlite3 *sql = NULL;
    assert_int_equal(sqlite3_open(file, &sql), SQLITE_OK);
    assert_int_equal(sqlite3_exec(sql, text, NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(sql);
}

/* The header ends in the two hashes of the identity, each after a length of four bytes. */
static void test_no_hash_of_the_passwords_is_written(void **state)
{
    (void)state;
    store_first();
    run_sql("DELETE FROM meta WHERE substr(body, -68, 32) != zeroblob(32)");
    struct cache_db *db = open_for(HOSTS, NULL);
    assert_values(db, "first");
    cache_db_close(db);
}

static void test_unusable_copies(void **state)
{
    (void)state;
    store_first();
    cache_db_close(open_for("zk3:2181,ZK2:2181/app", NULL));
    assert_ignored("zk3:2181/app", "another ensemble");
    assert_ignored("zk1:2181,zk2:2181", "another ensemble");
    run_sql("DELETE FROM znode WHERE name = 'b'");
    assert_ignored(HOSTS, "records are missing");
    run_sql("PRAGMA user_version = 2");
    assert_ignored(HOSTS, "format version 2");
    assert_int_equal(chmod(file, 0640), 0);
    assert_ignored(HOSTS, "mode 0600");
}

/* Zeros are free space. The stride keeps the test short. */
static void test_damage_is_detected_or_harmless(void **state)
{
    (void)state;
    static uint8_t bytes[1 << 16];
    int ignored = 0;
    int seen = 0;
    store_first();
    int fd = open(file, O_RDWR | O_CLOEXEC);
    ssize_t size = read(fd, bytes, sizeof(bytes));
    for (ssize_t at = 0; at < size; at++) {
        if (bytes[at] == 0 || seen++ % 11 != 0) {
            continue;
        }
        char *error = NULL;
        assert_int_equal(pwrite(fd, &(uint8_t){ bytes[at] ^ 0x21 }, 1, at), 1);
        struct cache_db *db = open_for(HOSTS, &error);
        assert_int_equal(cache_db_synced_ms(db), error ? 0 : 1);
        if (!error) {
            assert_values(db, "first");
        }
        ignored += error != NULL;
        cache_db_close(db);
        free(error);
        assert_int_equal(pwrite(fd, &bytes[at], 1, at), 1);
    }
    close(fd);
    assert_true(ignored > 20);
}

static int writes_left;

/* Tears the last write. */
static ssize_t crashing_pwrite(int fd, const void *data, size_t len, off_t offset)
{
    ssize_t written = pwrite(fd, data, writes_left > 0 ? len : len / 2, offset);
    if (writes_left-- == 0) {
        _exit(1);
    }
    return written;
}

/* Returns whether the process has survived a commit of which only so many writes were to complete. */
static bool commit_with_crash(int writes)
{
    int status = 0;
    pid_t pid = fork();
    if (pid == 0) {
        sqlite3_vfs *vfs = sqlite3_vfs_find(NULL);
        struct cache_db *db = open_for(HOSTS, NULL);
        writes_left = writes;
        vfs->xSetSystemCall(vfs, "pwrite", (sqlite3_syscall_ptr)crashing_pwrite);
        vfs->xSetSystemCall(vfs, "pwrite64", (sqlite3_syscall_ptr)crashing_pwrite);
        _exit(store(db, "other", 2) == 0 ? 0 : 2);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) < 2);
    return WEXITSTATUS(status) == 0;
}

static void test_commit_is_atomic(void **state)
{
    (void)state;
    int writes = 0;
    store_first();
    for (bool is_done = false; !is_done; writes++) {
        is_done = commit_with_crash(writes);
        struct cache_db *db = open_for(HOSTS, NULL);
        assert_int_equal(cache_db_synced_ms(db), is_done ? 2 : 1);
        assert_values(db, is_done ? "other" : "first");
        cache_db_close(db);
    }
    assert_true(writes > 5);
}

static void test_crash_in_the_first_commit_leaves_no_copy(void **state)
{
    (void)state;
    int writes = 0;
    for (bool is_done = false; !is_done; writes++) {
        is_done = commit_with_crash(writes);
        struct cache_db *db = open_for(HOSTS, NULL);
        assert_int_equal(cache_db_synced_ms(db), is_done ? 2 : 0);
        cache_db_close(db);
    }
    assert_true(writes > 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_no_hash_of_the_passwords_is_written, make_dir,
                                        remove_dir),
        cmocka_unit_test_setup_teardown(test_unusable_copies, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(test_damage_is_detected_or_harmless, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(test_commit_is_atomic, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(test_crash_in_the_first_commit_leaves_no_copy, make_dir,
                                        remove_dir),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
