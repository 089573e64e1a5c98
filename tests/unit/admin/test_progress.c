/* SPDX-License-Identifier: Apache-2.0 */
/* What somebody at a terminal sees of work that takes longer than a second: standard error is one here. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <pty.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/progress.h"
#include "server/commands/file_progress.h"
#include "tests/unit/fake_clock.h"

struct terminal {
    int master;
    int old_stderr;
};

static void terminal_open(struct terminal *t)
{
    int slave;
    assert_int_equal(openpty(&t->master, &slave, NULL, NULL, NULL), 0);
    t->old_stderr = dup(STDERR_FILENO);
    dup2(slave, STDERR_FILENO);
    close(slave);
}

static void terminal_close(struct terminal *t)
{
    dup2(t->old_stderr, STDERR_FILENO);
    close(t->old_stderr);
    close(t->master);
}

/* All that was written since, with a dot behind it, so that there is something to read in any case. */
static void expect_shown(const struct terminal *t, const char *text)
{
    char shown[256] = "";
    size_t len = 0;
    fputc('.', stderr);
    while (len == 0 || shown[len - 1] != '.') {
        ssize_t got = read(t->master, shown + len, sizeof(shown) - 1 - len);
        assert_true(got > 0);
        len += (size_t)got;
    }
    shown[len - 1] = '\0';
    assert_string_equal(shown, text);
}

static void test_only_what_takes_longer_than_a_second(void **state)
{
    (void)state;
    struct terminal terminal;
    struct progress p;
    terminal_open(&terminal);
    progress_begin(&p);
    fake_clock_ms += 999;
    progress_show(&p, "%d znodes left", 9);
    expect_shown(&terminal, "");
    fake_clock_ms += 1;
    progress_show(&p, "%d znodes left", 8);
    progress_show(&p, "%d znodes left", 7); /* nobody could read that */
    expect_shown(&terminal, "\r\033[K8 znodes left");
    progress_end(&p);
    expect_shown(&terminal, "\r\033[K");
    terminal_close(&terminal);
}

static void test_nothing_for_a_log(void **state)
{
    (void)state;
    char path[] = "/tmp/test_progress.XXXXXX";
    int fd = mkstemp(path);
    int old_stderr = dup(STDERR_FILENO);
    struct progress p;
    dup2(fd, STDERR_FILENO);
    progress_begin(&p);
    p.next_ms = 0;
    progress_show(&p, "here");
    progress_end(&p);
    dup2(old_stderr, STDERR_FILENO);
    close(old_stderr);
    assert_int_equal(lseek(fd, 0, SEEK_END), 0);
    close(fd);
    unlink(path);
}

static void test_a_file_that_is_read_and_one_that_is_written(void **state)
{
    (void)state;
    char bytes[40] = "";
    char path[] = "/tmp/test_progress.XXXXXX";
    char expected[64];
    struct terminal terminal;
    struct file_progress p;
    close(mkstemp(path));
    terminal_open(&terminal);
    file_progress_init(&p);
    int fd = p.fs.open(p.fs.ctx, path, FS_WRITE);
    p.line.next_ms = 0;
    assert_int_equal(p.fs.pwrite(p.fs.ctx, fd, bytes, sizeof(bytes), 0), sizeof(bytes));
    p.fs.close(p.fs.ctx, fd);
    snprintf(expected, sizeof(expected), "\r\033[K%s: 0 MiB", strrchr(path, '/') + 1);
    expect_shown(&terminal, expected);

    fd = p.fs.open(p.fs.ctx, path, FS_READ);
    p.line.next_ms = 0;
    assert_int_equal(p.fs.pread(p.fs.ctx, fd, bytes, 10, 0), 10);
    p.fs.close(p.fs.ctx, fd);
    snprintf(expected, sizeof(expected), "\r\033[K%s: 25 %%", strrchr(path, '/') + 1);
    expect_shown(&terminal, expected);
    file_progress_fini(&p);
    terminal_close(&terminal);
    unlink(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_what_takes_longer_than_a_second),
        cmocka_unit_test(test_nothing_for_a_log),
        cmocka_unit_test(test_a_file_that_is_read_and_one_that_is_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
