/* SPDX-License-Identifier: Apache-2.0 */
/* The simulators' limit on memory. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tests/lib/memory_limit.h"

enum { LIMIT_MIB = 128 };

static _Noreturn void fill_and_work(size_t mib)
{
    memory_limit_set(LIMIT_MIB);
    void *pages = mmap(NULL, mib << 20, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    memset(pages, 1, mib << 20);
    /* This takes enough CPU time for several checks. */
    for (clock_t start = clock(); clock() - start < CLOCKS_PER_SEC / 10;) {
    }
    _exit(0);
}

/* Returns the exit status of a child that fills so much memory. */
static int run_child(size_t mib, struct rusage *usage)
{
    pid_t pid = fork();
    if (pid == 0) {
        fill_and_work(mib);
    }
    int status;
    assert_int_equal(wait4(pid, &status, 0, usage), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void test_run_below_the_limit_goes_on(void **state)
{
    (void)state;
    struct rusage usage;
    assert_int_equal(run_child(LIMIT_MIB / 8, &usage), 0);
}

static void test_run_is_ended_while_it_fills_the_memory(void **state)
{
    (void)state;
    enum { WANTED_MIB = 16 * LIMIT_MIB };
    struct rusage usage;
    assert_int_equal(run_child(WANTED_MIB, &usage), 1);
    assert_true(usage.ru_maxrss / 1024 < WANTED_MIB / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_run_below_the_limit_goes_on),
        cmocka_unit_test(test_run_is_ended_while_it_fills_the_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
