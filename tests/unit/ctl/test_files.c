/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <fcntl.h>
#include <unistd.h>

#include "ctl/base/files.h"

static void test_pipe_grows_and_never_shrinks(void **state)
{
    enum { SMALL = 128 << 10, LARGE = 256 << 10 };
    int ends[2];
    (void)state;
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(fcntl(ends[1], F_SETPIPE_SZ, SMALL), SMALL);
    files_grow_pipe(ends[1], LARGE);
    assert_int_equal(fcntl(ends[1], F_GETPIPE_SZ), LARGE);
    files_grow_pipe(ends[1], SMALL);
    assert_int_equal(fcntl(ends[1], F_GETPIPE_SZ), LARGE);
    close(ends[0]);
    close(ends[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_pipe_grows_and_never_shrinks) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
