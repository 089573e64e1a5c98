/* SPDX-License-Identifier: Apache-2.0 */
/* descriptor_find, with a model of proc(5) in place of common/process.c. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>
#include <sys/syscall.h>

#include "common/process.h"
#include "fusefs/runtime/descriptor.h"

/* The thread has the file open twice, and its system call is about the first descriptor. */
enum { THREAD = 100, ST_INO = 7, FIRST_FD = 3, LAST_FD = 4, FIRST_OFFSET = 5000, LAST_OFFSET = 0 };

static long call_number;
static int reads_until_asleep;

bool process_read(pid_t pid, const char *file, char *out, size_t size)
{
    int fd = 0;
    assert_int_equal(pid, THREAD);
    if (sscanf(file, "fdinfo/%d", &fd) == 1) {
        snprintf(out, size, "pos:\t%d\nflags:\t0\nino:\t%d\n",
                 fd == FIRST_FD ? FIRST_OFFSET : LAST_OFFSET, ST_INO);
        return true;
    }
    assert_string_equal(file, "syscall");
    if (reads_until_asleep-- > 0) {
        snprintf(out, size, "running\n");
    } else {
        snprintf(out, size, "%ld 0x%x 0x0 0x0 0x0 0x0 0x0 0x0 0x0\n", call_number, FIRST_FD);
    }
    return true;
}

bool process_each_descriptor(pid_t pid, int most, process_descriptor_fn see, void *arg)
{
    (void)most;
    assert_int_equal(pid, THREAD);
    return see(arg, FIRST_FD, "/f") && see(arg, LAST_FD, "/f");
}

/* Only descriptor_find_writers uses these. */
bool process_is_alive(pid_t pid)
{
    return pid == THREAD;
}

int process_count_descriptors(pid_t pid)
{
    (void)pid;
    return 0;
}

bool process_each_child(pid_t pid, bool (*see)(void *arg, pid_t child), void *arg)
{
    (void)pid, (void)see, (void)arg;
    return true;
}

static void expect(long number, int running_reads, int64_t offset, bool is_asking)
{
    call_number = number;
    reads_until_asleep = running_reads;
    struct descriptor found = descriptor_find(THREAD, ST_INO, false);
    assert_int_equal(found.offset, offset);
    assert_int_equal(found.is_asking, is_asking);
}

static void test_sleeping_caller(void **state)
{
    (void)state;
    expect(SYS_read, 0, FIRST_OFFSET, false);
    expect(SYS_fstat, 0, FIRST_OFFSET, true);
}

static void test_caller_that_was_preempted_before_it_slept(void **state)
{
    (void)state;
    expect(SYS_read, 3, FIRST_OFFSET, false);
    expect(SYS_fstat, 3, FIRST_OFFSET, true);
}

static void test_last_descriptor_stands_for_an_unknown_call(void **state)
{
    (void)state;
    expect(SYS_sendfile, 0, LAST_OFFSET, false);
    expect(SYS_read, INT32_MAX, LAST_OFFSET, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sleeping_caller),
        cmocka_unit_test(test_caller_that_was_preempted_before_it_slept),
        cmocka_unit_test(test_last_descriptor_stands_for_an_unknown_call),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
