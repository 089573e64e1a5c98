/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_znodes.h"

#include "fusefs/core/notify/notify.h"
#include "fusefs/core/read/stale_attrs.h"

/* Tests which cached attributes the mount invalidates in the kernel before a mkdir or an exclusive
 * create returns. */

static uint64_t file_ino;

static void run_notifiers(void)
{
    while (notify_due_ms(core) <= now_ms) {
        run_notifier((struct mount_event){ .kind = MOUNT_ON_NOTIFY });
    }
}

static int set_up(void **state)
{
    znodes_begin(state);
    znode_put("/f", "old");
    znode_put("/g", "old");
    const struct open_file f = open_name("f", O_RDONLY);
    close_file(&f);
    file_ino = f.ino;
    run_notifiers();
    return 0;
}

static void fire(int type, const char *path)
{
    run_notifier((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = type, .path = path });
}

static void change(const char *path)
{
    znode_put(path, "newer");
    fire(ZOO_CHANGED_EVENT, path);
}

static void delete_file(void)
{
    struct znode *z;
    znode_change(&(struct zkc_step){ .type = ZKC_STEP_DELETE, .path = "/f", .version = -1 }, &z);
    fire(ZOO_DELETED_EVENT, "/f");
}

/* Starts a mkdir, as a program would to take a lock. All earlier ZooKeeper requests are answered
 * first, so the create request of this mkdir is the next in the queue. */
static void begin_mkdir(const char *name)
{
    serve_all();
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = name, .flags = 0755 });
}

/* Answers the create request that begin_mkdir left pending, and returns how many times the mount
 * invalidated the inode `ino` as a result. */
static unsigned end_mkdir(uint64_t ino)
{
    unsigned before = notify_count(core, ino);
    assert_int_equal(next_question()->kind, ZK_REQUEST_CREATE);
    reply = NO_REPLY;
    serve_one();
    assert_int_equal(reply, 0);
    return (notify_count(core, ino) - before) / 2;
}

static unsigned make_directory(const char *name)
{
    begin_mkdir(name);
    return end_mkdir(file_ino);
}

static void test_a_change_that_is_still_unread_is_invalidated(void **state)
{
    (void)state;
    begin_mkdir("lock");
    change("/f");
    assert_int_equal(end_mkdir(file_ino), 1);
}

static void test_a_change_with_a_queued_invalidation_is_invalidated_once(void **state)
{
    (void)state;
    change("/f");
    assert_int_equal(make_directory("lock"), 1);
    assert_int_equal(make_directory("second"), 0);
}

static void test_a_change_that_has_reached_the_kernel_is_left_alone(void **state)
{
    (void)state;
    change("/f");
    serve_all();
    run_notifiers();
    assert_int_equal(make_directory("lock"), 0);
}

static void test_a_recent_deletion_is_invalidated(void **state)
{
    (void)state;
    delete_file();
    assert_int_equal(make_directory("lock"), 1);
}

static void test_a_deletion_that_has_reached_the_kernel_is_left_alone(void **state)
{
    (void)state;
    delete_file();
    serve_all();
    run_notifiers();
    assert_int_equal(make_directory("lock"), 0);
}

static void test_an_own_write_is_left_alone(void **state)
{
    (void)state;
    struct open_file f = open_name("f", O_WRONLY | O_TRUNC);
    assert_int_equal(write_text(&f, "mine"), 0);
    call(op_on(&f, OP_FLUSH));
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = "lock", .flags = 0755 });
    fire(ZOO_CHANGED_EVENT, "/f");
    serve_one();
    assert_int_equal(end_mkdir(file_ino), 0);
    serve_all();
    close_file(&f);
}

static void test_a_file_with_a_waiting_read_is_left_alone(void **state)
{
    (void)state;
    const struct open_file f = open_name("f", O_RDONLY);
    begin_mkdir("lock");
    change("/f");
    call(op_on(&f, OP_GETATTR));
    assert_int_equal(reply, NO_REPLY);
    assert_int_equal(end_mkdir(file_ino), 0);
    serve_all();
    close_file(&f);
}

static void test_a_file_with_a_cached_reader_is_left_alone(void **state)
{
    (void)state;
    options.page_cache = true;
    const struct open_file f = open_name("f", O_RDONLY);
    assert_false(f.fi.direct_io);
    begin_mkdir("lock");
    change("/f");
    assert_int_equal(end_mkdir(file_ino), 0);
    serve_all();
    close_file(&f);
}

static void test_an_open_file_without_cached_readers_is_invalidated(void **state)
{
    (void)state;
    const struct open_file f = open_name("f", O_RDONLY);
    begin_mkdir("lock");
    change("/f");
    assert_int_equal(end_mkdir(file_ino), 1);
    serve_all();
    close_file(&f);
}

/* Each GETATTR that has to wait for the server clears the inode's flag kernel.has_fired, so the
 * next watch event appends the inode to stale_attrs.inos again. The array must stay small
 * nevertheless, and must not lose the entry of another changed file. */
static void test_many_events_take_little_memory_and_displace_no_change(void **state)
{
    (void)state;
    const struct open_file busy = open_name("g", O_RDONLY);
    change("/f");
    for (int i = 0; i < 1000; i++) {
        change("/g");
        call(op_on(&busy, OP_GETATTR));
        serve_all();
    }
    assert_in_range(core->refetch->stale_attrs.cap, 1, 100);
    assert_int_equal(make_directory("lock"), 1);
    serve_all();
    close_file(&busy);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, znodes_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_change_that_is_still_unread_is_invalidated),
        TEST(test_a_change_with_a_queued_invalidation_is_invalidated_once),
        TEST(test_a_change_that_has_reached_the_kernel_is_left_alone),
        TEST(test_a_recent_deletion_is_invalidated),
        TEST(test_a_deletion_that_has_reached_the_kernel_is_left_alone),
        TEST(test_an_own_write_is_left_alone),
        TEST(test_a_file_with_a_waiting_read_is_left_alone),
        TEST(test_a_file_with_a_cached_reader_is_left_alone),
        TEST(test_an_open_file_without_cached_readers_is_invalidated),
        TEST(test_many_events_take_little_memory_and_displace_no_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
