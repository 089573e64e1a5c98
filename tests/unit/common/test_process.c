/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/process.h"

static void test_own_process(void **state)
{
    (void)state;
    char text[64];
    assert_true(process_read(getpid(), "comm", text, sizeof(text)));
    *strchr(text, '\n') = '\0';
    assert_true(process_is_named(getpid(), text));
    assert_false(process_is_named(getpid(), "test_proces"));
    assert_true(process_is_alive(getpid()));
}

struct seen {
    int count, last;
    int until; /* the descriptor that ends the search */
    char target[32];
};

static bool see(void *arg, int fd, const char *target)
{
    struct seen *seen = arg;
    seen->count++;
    seen->last = fd;
    snprintf(seen->target, sizeof(seen->target), "%s", target);
    return fd != seen->until;
}

static void test_descriptors(void **state)
{
    (void)state;
    FILE *file = fopen("/dev/null", "re");
    assert_non_null(file);
    assert_int_equal(dup2(fileno(file), 900), 900);
    assert_int_equal(dup2(fileno(file), 901), 901);
    struct seen seen = { .until = 900 };
    assert_true(process_each_descriptor(getpid(), 100, see, &seen));
    assert_int_equal(seen.last, 900);
    assert_string_equal(seen.target, "/dev/null");
    seen = (struct seen){ .until = -1 };
    assert_true(process_each_descriptor(getpid(), 2, see, &seen));
    assert_int_equal(seen.count, 2);
    close(900);
    close(901);
    fclose(file);
}

static void *tell_process(void *arg)
{
    *(pid_t *)arg = process_of_thread(gettid());
    return NULL;
}

static void test_thread_belongs_to_its_process(void **state)
{
    (void)state;
    pthread_t thread;
    pid_t pid = 0;
    assert_int_equal(pthread_create(&thread, NULL, tell_process, &pid), 0);
    pthread_join(thread, NULL);
    assert_int_equal(pid, getpid());
}

/* One that has ended, and one in another PID namespace, which is told as 0. */
static void test_what_cannot_be_seen(void **state)
{
    (void)state;
    pid_t child = fork();
    if (child == 0) {
        _exit(0);
    }
    assert_int_equal(waitpid(child, NULL, 0), child);
    char text[64];
    assert_false(process_is_alive(child) || process_is_alive(0));
    assert_false(process_each_descriptor(child, 1, see, NULL));
    assert_false(process_each_descriptor(0, 1, see, NULL));
    assert_false(process_read(child, "comm", text, sizeof(text)));
    assert_false(process_read(0, "comm", text, sizeof(text)));
    assert_int_equal(process_of_thread(0), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_own_process),
        cmocka_unit_test(test_descriptors),
        cmocka_unit_test(test_thread_belongs_to_its_process),
        cmocka_unit_test(test_what_cannot_be_seen),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
