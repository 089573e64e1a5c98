/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_znodes.h"

#include "fusefs/core/file/early_reader.h"
#include "fusefs/core/notify/notify.h"

/* The timing of a watcher on the writer's host. */

enum { WATCHER = THREAD + 1 };

static int set_up(void **state)
{
    znodes_begin(state);
    znode_put("/f", "old\n");
    return 0;
}

static struct open_file write_draft(const char *text)
{
    struct open_file f = open_name("f", O_WRONLY | O_TRUNC);
    assert_int_equal(write_text(&f, text), 0);
    return f;
}

static void call_stat(const struct open_file *f)
{
    call((struct op){ .kind = OP_GETATTR, .ino = f->ino, .thread = WATCHER });
}

static void save(const char *text, bool is_seen)
{
    struct open_file f = write_draft(text);
    if (is_seen) {
        call_stat(&f);
        serve_all();
    }
    assert_int_equal(close_file(&f), 0);
}

/* Returns the number of ATTRIB events that are raised within that time. */
static uint64_t events_within(int64_t ms)
{
    uint64_t before = core->stats.events[EVENT_ATTRIB];
    now_ms += ms;
    while (notify_due_ms(core) <= now_ms) {
        run_notifier((struct mount_event){ .kind = MOUNT_ON_NOTIFY });
    }
    return core->stats.events[EVENT_ATTRIB] - before;
}

static void test_open_waits_for_the_store_in_flight(void **state)
{
    (void)state;
    struct open_file f = write_draft("newer\n");
    call(op_on(&f, OP_FLUSH));
    call((struct op){ .kind = OP_OPEN, .ino = f.ino, .has_file = true, .thread = WATCHER });
    assert_int_equal(reply, NO_REPLY);
    serve_all();
    events_within(0);
    assert_int_equal(replied.kind, ACTION_REPLY_OPEN);
    assert_int_equal(events_within(1000), 0);
}

static void test_stat_waits_only_for_a_young_store(void **state)
{
    (void)state;
    struct open_file f = write_draft("newer\n");
    call_stat(&f);
    serve_all();
    assert_int_equal(reply, 0);
    call(op_on(&f, OP_FLUSH));
    call_stat(&f);
    assert_int_equal(reply, NO_REPLY);
    pass_time();
    assert_int_equal(reply, 0);
    call_stat(&f);
    assert_int_equal(reply, 0);
    serve_all();
}

static void test_late_attrib_follows_the_last_of_several_saves(void **state)
{
    (void)state;
    save("1", true);
    assert_int_equal(events_within(EARLY_READER_PAUSE_MS - 1), 0);
    save("2", false);
    assert_int_equal(events_within(EARLY_READER_PAUSE_MS - 1), 0);
    assert_int_equal(core->stats.events[EVENT_FILE_MODIFIED], 1);
    assert_int_equal(events_within(1), 1);
    assert_int_equal(core->stats.events[EVENT_FILE_MODIFIED], 1);
}

static void test_only_one_save_after_a_late_attrib_earns_another(void **state)
{
    (void)state;
    save("1", true);
    assert_int_equal(events_within(EARLY_READER_PAUSE_MS), 1);
    save("2", false);
    assert_int_equal(events_within(EARLY_READER_PAUSE_MS), 0);
    assert_int_equal(events_within(2 * (int64_t)EARLY_READER_PAUSE_MS), 1);
    save("3", false);
    assert_int_equal(events_within(1000), 0);
}

static void test_successor_raises_the_late_attrib(void **state)
{
    (void)state;
    save("1", true);
    replace_daemon();
    serve_all();
    assert_int_equal(events_within(EARLY_READER_PAUSE_MS), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, znodes_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_open_waits_for_the_store_in_flight),
        TEST(test_stat_waits_only_for_a_young_store),
        TEST(test_late_attrib_follows_the_last_of_several_saves),
        TEST(test_only_one_save_after_a_late_attrib_earns_another),
        TEST(test_successor_raises_the_late_attrib),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
