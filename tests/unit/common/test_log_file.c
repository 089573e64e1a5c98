/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log_file.h"

static void test_the_last_error_since_the_start(void **state)
{
    (void)state;
    static const char before[] = "2026-11-24T10:00:00.000Z ERROR net of another start\n";
    static const char after[] = "2026-11-24T10:00:01.000Z INFO  main says ERROR nowhere\n"
                                "2026-11-24T10:00:01.000Z ERROR config first\n"
                                "2026-11-24T10:00:01.000Z ERROR net cannot listen on port 1: why\n"
                                "no line of the log ERROR x y\n"
                                "2026-11-24T10:00:01.000Z ERROR\n";
    char path[] = "/tmp/test_log_file.XXXXXX";
    int fd = mkstemp(path);
    assert_int_equal(write(fd, before, strlen(before)), (ssize_t)strlen(before));
    assert_null(log_file_last_error(path, (off_t)strlen(before)));
    assert_int_equal(write(fd, after, strlen(after)), (ssize_t)strlen(after));
    close(fd);
    char *text = log_file_last_error(path, (off_t)strlen(before));
    assert_string_equal(text, "cannot listen on port 1: why");
    free(text);
    unlink(path);
    assert_null(log_file_last_error(path, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_the_last_error_since_the_start) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
