/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <grp.h>
#include <linux/capability.h>
#include <linux/sched.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/syscall.h>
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

static void test_stat_with_parentheses_in_the_name(void **state)
{
    (void)state;
    struct process_stat found;
    assert_true(process_parse_stat(
        "9 (a) Z (b) T 4 5 6 7 -1 9 10 11 12 13 14 15 16 17 18 19 20 21 2200 23", &found));
    assert_string_equal(found.name, "a) Z (b");
    assert_int_equal(found.state, 'T');
    assert_int_equal(found.parent, 4);
    assert_int_equal(found.group, 5);
    assert_int_equal(found.started_ticks, 2200);
    assert_false(process_parse_stat("9 (a) T 4 5 6", &found));
    assert_true(process_read_stat(getpid(), &found));
    assert_int_equal(found.parent, getppid());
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
    assert_false(process_each_descriptor(getpid(), 2, see, &seen));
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

/* ---- checks that change their process, and so run in a child; they need root ---- */

static bool child_passes(pid_t child, bool (*check)(void))
{
    if (child == 0) {
        _exit(!check());
    }
    int status = 0;
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

static bool mount_own_proc(const char *options)
{
    return unshare(CLONE_NEWNS) == 0 && mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
           mount("proc", "/proc", "proc", 0, options) == 0;
}

static bool may_mount(void)
{
    return mount_own_proc("");
}

static void assert_as_root(bool (*check)(void))
{
    if (geteuid() != 0 || !child_passes(fork(), may_mount)) {
        skip(); /* in CI this is a failure */
    }
    assert_true(child_passes(fork(), check));
}

static bool is_unknown(pid_t pid)
{
    char text[64];
    struct seen seen = { .until = -1 };
    return !process_read(pid, "stat", text, sizeof(text)) && process_of_thread(pid) == 0 &&
           !process_each_descriptor(pid, 100, see, &seen) && process_is_alive(pid);
}

static bool check_many_groups(void)
{
    enum { GROUPS = 2000 };
    gid_t groups[GROUPS];
    char text[4096];
    for (gid_t i = 0; i < GROUPS; i++) {
        groups[i] = 1500000000 + i;
    }
    return setgroups(GROUPS, groups) == 0 && process_read(getpid(), "status", text, sizeof(text)) &&
           strstr(text, "\nSigCgt:") && process_of_thread(getpid()) == getpid();
}

static bool check_hidepid(void)
{
    return mount_own_proc("hidepid=2,gid=12345") && setuid(65534) == 0 && is_unknown(getppid());
}

/* Root can still list the descriptors, but cannot read their targets. */
static bool check_no_capabilities(void)
{
    struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct none[2] = { 0 };
    struct seen seen = { .until = -1 };
    char text[256];
    return syscall(SYS_capset, &header, none) == 0 &&
           !process_each_descriptor(getppid(), 100, see, &seen) &&
           !process_read(getppid(), "syscall", text, sizeof(text));
}

static bool check_init_is_unknown(void)
{
    return is_unknown(1);
}

/* The second child has the same pid in both namespaces, so /proc/self looks right. */
static bool as_inner_init(void)
{
    pid_t pids[] = { 77, 77 };
    struct clone_args args = { .exit_signal = SIGCHLD,
                               .set_tid = (uintptr_t)pids,
                               .set_tid_size = 2 };
    return child_passes(fork(), check_init_is_unknown) &&
           child_passes((pid_t)syscall(SYS_clone3, &args, sizeof(args)), check_init_is_unknown);
}

static bool as_outer_init(void)
{
    return mount_own_proc("") && unshare(CLONE_NEWPID) == 0 && child_passes(fork(), as_inner_init);
}

static bool check_foreign_proc(void)
{
    return unshare(CLONE_NEWPID) == 0 && child_passes(fork(), as_outer_init);
}

static void test_many_groups(void **state)
{
    (void)state;
    assert_as_root(check_many_groups);
}

static void test_hidepid(void **state)
{
    (void)state;
    assert_as_root(check_hidepid);
}

static void test_no_capabilities(void **state)
{
    (void)state;
    assert_as_root(check_no_capabilities);
}

static void test_foreign_proc(void **state)
{
    (void)state;
    assert_as_root(check_foreign_proc);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_foreign_proc), /* first: a child inherits that /proc was accepted */
        cmocka_unit_test(test_many_groups),
        cmocka_unit_test(test_hidepid),
        cmocka_unit_test(test_no_capabilities),
        cmocka_unit_test(test_own_process),
        cmocka_unit_test(test_stat_with_parentheses_in_the_name),
        cmocka_unit_test(test_descriptors),
        cmocka_unit_test(test_thread_belongs_to_its_process),
        cmocka_unit_test(test_what_cannot_be_seen),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
