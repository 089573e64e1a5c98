/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which calls wait or are refused after a mkdir, if a delete event has arrived before it. */
#include "tests/unit/mount_znodes.h"

#include <unistd.h>

#include "fusefs/core/notify/notify.h"

enum { OTHER_THREAD = THREAD + 1 };

static uint64_t file_ino;

static void run_notifiers(void)
{
    while (notify_due_ms(core) <= now_ms) {
        run_notifier((struct mount_event){ .kind = MOUNT_ON_NOTIFY });
    }
}

static uint64_t learn_file(const char *name)
{
    const struct open_file f = open_name(name, O_RDONLY);
    close_file(&f);
    run_notifiers();
    return f.ino;
}

static int set_up(void **state)
{
    znodes_begin(state);
    znode_put("/f", "old");
    file_ino = learn_file("f");
    return 0;
}

static void fire(int type)
{
    run_notifier((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = type, .path = "/f" });
}

static void delete_file(void)
{
    struct znode *z;
    znode_change(&(struct zkc_step){ .type = ZKC_STEP_DELETE, .path = "/f", .version = -1 }, &z);
    fire(ZOO_DELETED_EVENT);
}

static void rewrite_file(void)
{
    znode_put("/f", "new");
    fire(ZOO_CHANGED_EVENT);
}

static void report_false_deletion(void)
{
    fire(ZOO_DELETED_EVENT);
}

static void change_nothing(void)
{
}

/* Makes the change while a mkdir is on its way. The rereads are left unanswered. */
static void lock_after(void (*change)(void))
{
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = "lock", .flags = 0755 });
    change();
    serve_one();
    assert_int_equal(reply, 0);
}

static struct op open_op(int flags)
{
    return (struct op){ .kind = OP_OPEN, .ino = file_ino, .has_file = true, .file.flags = flags };
}

static int reply_to(struct op op)
{
    call(op);
    return reply;
}

static int begin_append(void)
{
    return reply_to(open_op(O_WRONLY | O_APPEND));
}

static int read_link(uint64_t ino, pid_t thread)
{
    return reply_to((struct op){ .kind = OP_READLINK, .ino = ino, .thread = thread });
}

static size_t count_questions(void)
{
    size_t count = 0;
    catch_up();
    list_for_each (l, &questions) {
        count++;
    }
    return count;
}

static void time_out_reads(void)
{
    while (reply == NO_REPLY) {
        answer_request(next_question(), &(struct zkc_result){ .rc = ZOPERATIONTIMEOUT });
    }
}

/* ---- calls that wait ------------------------------------------------------------------------- */

static void test_append_fails_if_the_reread_fails(void **state)
{
    (void)state;
    lock_after(delete_file);
    begin_append();
    time_out_reads();
    assert_int_equal(reply, ETIMEDOUT);
}

static void test_access_uses_the_cache_if_the_reread_fails(void **state)
{
    (void)state;
    lock_after(delete_file);
    call((struct op){ .kind = OP_ACCESS, .ino = file_ino, .flags = R_OK });
    time_out_reads();
    assert_int_equal(reply, 0);
}

static void test_in_an_outage_only_a_change_waits(void **state)
{
    (void)state;
    lock_after(delete_file);
    set_connected(false);
    assert_int_equal(reply_to((struct op){ .kind = OP_ACCESS, .ino = file_ino }), 0);
    assert_int_equal(reply_to(open_op(O_RDONLY)), 0);
    assert_int_equal(begin_append(), NO_REPLY);
    set_connected(true);
    serve_all();
    assert_int_equal(reply, ESTALE);
}

static void test_append_fails_at_once_if_the_mount_is_offline(void **state)
{
    (void)state;
    lock_after(delete_file);
    session.is_offline = true;
    set_connected(false);
    assert_int_equal(begin_append(), EHOSTDOWN);
}

static void test_a_file_that_still_exists_delays_only_one_append(void **state)
{
    (void)state;
    lock_after(report_false_deletion);
    assert_int_equal(perform(open_op(O_WRONLY | O_APPEND)), 0);
    assert_int_equal(begin_append(), 0);
}

/* ---- calls that do not wait ------------------------------------------------------------------ */

static void assert_append_opens_without_a_request(void)
{
    size_t before = count_questions();
    assert_int_equal(begin_append(), 0);
    assert_int_equal(count_questions(), before);
}

static void test_an_unchanged_file_opens_at_once(void **state)
{
    (void)state;
    lock_after(change_nothing);
    assert_append_opens_without_a_request();
}

static void test_a_rewritten_file_opens_at_once(void **state)
{
    (void)state;
    lock_after(rewrite_file);
    assert_append_opens_without_a_request();
}

static void test_a_file_that_is_deleted_after_the_lock_opens_at_once(void **state)
{
    (void)state;
    lock_after(change_nothing);
    delete_file();
    assert_append_opens_without_a_request();
}

static void test_a_file_that_this_host_has_renamed_opens_at_once(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_RENAME,
                      .ino = FUSE_ROOT_ID,
                      .name = "f",
                      .new_dir = FUSE_ROOT_ID,
                      .new_name = "g" });
    while (next_question()->kind != ZK_REQUEST_MULTI) {
        serve_one();
    }
    fire(ZOO_DELETED_EVENT);
    serve_one();
    assert_false(inode_find(&core->cache.table, file_ino)->end.has_event);
    serve_all();
    lock_after(change_nothing);
    assert_append_opens_without_a_request();
}

static void test_a_descriptor_of_a_deleted_file_does_not_wait(void **state)
{
    (void)state;
    struct open_file f = open_name("f", O_WRONLY | O_APPEND);
    lock_after(delete_file);
    const struct op get = { .kind = OP_GETXATTR, .ino = file_ino, .name = "security.capability" };
    assert_int_not_equal(reply_to(get), NO_REPLY);
    struct op write = op_on(&f, OP_WRITE);
    write.bytes = "x";
    write.size = 1;
    assert_int_equal(reply_to(write), 0);
}

/* ---- deleted files that the mount would otherwise serve -------------------------------------- */

static void lock_after_confirmed_deletion(void)
{
    lock_after(delete_file);
    serve_all();
}

static void test_each_thread_is_refused_once(void **state)
{
    (void)state;
    lock_after_confirmed_deletion();
    run_notifiers();
    struct op op = { .kind = OP_ACCESS, .ino = file_ino, .flags = R_OK };
    for (op.thread = THREAD; op.thread <= OTHER_THREAD; op.thread++) {
        assert_int_equal(reply_to(op), ESTALE);
        assert_int_equal(reply_to(op), 0);
    }
}

/* Both threads may have found the old name before the kernel dropped it. Their repeated calls
 * overlap, as they can on a bind mount. */
static void assert_two_threads_are_refused_once(struct op op)
{
    lock_after_confirmed_deletion();
    run_notifiers();
    for (op.thread = THREAD; op.thread <= OTHER_THREAD; op.thread++) {
        assert_int_equal(reply_to(op), ESTALE);
    }
    for (op.thread = THREAD; op.thread <= OTHER_THREAD; op.thread++) {
        assert_int_equal(reply_to(op), 0);
    }
}

static void test_a_stat_is_refused_even_after_that_of_another_thread(void **state)
{
    (void)state;
    assert_two_threads_are_refused_once((struct op){ .kind = OP_GETATTR, .ino = file_ino });
}

static void test_a_reader_is_refused_even_after_another_reader(void **state)
{
    (void)state;
    assert_two_threads_are_refused_once(open_op(O_RDONLY));
}

static void test_refusals_end_some_time_after_the_kernel_has_dropped_the_name(void **state)
{
    (void)state;
    lock_after_confirmed_deletion();
    now_ms += 60000;
    assert_int_equal(read_link(file_ino, THREAD), ESTALE);
    run_notifiers();
    now_ms += 60000;
    assert_int_equal(read_link(file_ino, OTHER_THREAD), 0);
}

static void test_only_the_repeated_walk_reads_a_link_that_has_changed_again(void **state)
{
    (void)state;
    lock_after_confirmed_deletion();
    assert_int_equal(read_link(file_ino, OTHER_THREAD), ESTALE);
    znode_put("/f", "second");
    uint64_t ino = learn_file("f");
    rewrite_file();
    assert_int_equal(read_link(ino, OTHER_THREAD), 0);
    assert_int_equal(read_link(ino, OTHER_THREAD), NO_REPLY);
}

static void test_a_walk_that_finds_no_link_ends_its_record(void **state)
{
    (void)state;
    lock_after_confirmed_deletion();
    assert_int_equal(read_link(file_ino, THREAD), ESTALE);
    znode_put("/f", "second");
    uint64_t ino = learn_file("f");
    rewrite_file();
    assert_int_equal(read_link(ino, THREAD), NO_REPLY);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, znodes_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_append_fails_if_the_reread_fails),
        TEST(test_access_uses_the_cache_if_the_reread_fails),
        TEST(test_in_an_outage_only_a_change_waits),
        TEST(test_append_fails_at_once_if_the_mount_is_offline),
        TEST(test_a_file_that_still_exists_delays_only_one_append),
        TEST(test_an_unchanged_file_opens_at_once),
        TEST(test_a_rewritten_file_opens_at_once),
        TEST(test_a_file_that_is_deleted_after_the_lock_opens_at_once),
        TEST(test_a_file_that_this_host_has_renamed_opens_at_once),
        TEST(test_a_descriptor_of_a_deleted_file_does_not_wait),
        TEST(test_each_thread_is_refused_once),
        TEST(test_a_stat_is_refused_even_after_that_of_another_thread),
        TEST(test_a_reader_is_refused_even_after_another_reader),
        TEST(test_refusals_end_some_time_after_the_kernel_has_dropped_the_name),
        TEST(test_only_the_repeated_walk_reads_a_link_that_has_changed_again),
        TEST(test_a_walk_that_finds_no_link_ends_its_record),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
