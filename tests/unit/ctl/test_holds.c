/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how a publisher ends a hold. The group is a local directory. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "ctl/base/files.h"
#include "ctl/base/program.h"
#include "ctl/base/signals.h"
#include "ctl/holds.h"

static const struct report failure = { .state = REPORT_FAILED, .version = "v2", .host = "sick" };

static char top[32];
static struct group group;
static struct census_hold hold;
/* What the previous holder of the turn's lock writes while the publisher waits, or NULL. */
static const struct report *written_meanwhile;

/* Replaces the function of the C library. */
int flock(int fd, int operation)
{
    if (written_meanwhile) {
        assert_int_equal(files_store_report("turns/1", written_meanwhile), 0);
    }
    return (int)syscall(SYS_flock, fd, operation);
}

static int set_up(void **state)
{
    (void)state;
    static char file[] = "1";
    strcpy(top, "/tmp/test_holds.XXXXXX");
    if (!mkdtemp(top) || chdir(top) != 0 || mkdir("turns", 0700) != 0) {
        return -1;
    }
    group_init(&group, top, "publisher", 1);
    hold = (struct census_hold){ file, failure };
    written_meanwhile = NULL;
    return files_store_report("turns/1", &failure);
}

static int tear_down(void **state)
{
    (void)state;
    group_fini(&group);
    return unlink("turns/1") || rmdir("turns") || chdir("/") || rmdir(top);
}

static struct report read_report(const char *path)
{
    struct report found;
    assert_int_equal(files_read_report(path, &found), 0);
    return found;
}

/* Another publisher might not be allowed to use a directory that this one has created. */
static void test_hold_can_end_without_a_new_directory(void **state)
{
    (void)state;
    assert_int_equal(holds_end(&group, &hold, false, CTL_NEVER), 0);
    assert_int_equal(read_report("turns/1").state, REPORT_REFUSED);
    assert_int_not_equal(access("tolerated", F_OK), 0);
}

static void test_record_that_changes_during_the_wait_for_the_lock_stays(void **state)
{
    (void)state;
    static const struct report others[] = {
        { .state = REPORT_FAILED, .version = "v2", .host = "other" },
        { .state = REPORT_FAILED, .version = "v3", .host = "sick" },
        { .state = REPORT_APPLIED, .version = "v2", .host = "sick" },
    };
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        assert_int_equal(files_store_report("turns/1", &failure), 0);
        written_meanwhile = &others[i];
        assert_int_equal(holds_end(&group, &hold, false, CTL_NEVER), 0);
        struct report turn = read_report("turns/1");
        assert_int_equal(turn.state, others[i].state);
        assert_string_equal(turn.version, others[i].version);
        assert_string_equal(turn.host, others[i].host);
    }
}

/* The caller counts the hosts again after this result, whereas it prints any other error. */
static void test_turn_that_stays_locked_is_reported_as_locked(void **state)
{
    (void)state;
    int fd = open("turns/1", O_RDONLY | O_CLOEXEC);
    assert_int_equal(flock(fd, LOCK_EX), 0);
    signals_init(false);
    assert_int_equal(holds_end(&group, &hold, false, signals_after(20)), -CTL_ELOCKED);
    assert_int_equal(read_report("turns/1").state, REPORT_FAILED);
    files_close(fd);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_hold_can_end_without_a_new_directory),
        TEST(test_record_that_changes_during_the_wait_for_the_lock_stays),
        TEST(test_turn_that_stays_locked_is_reported_as_locked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
