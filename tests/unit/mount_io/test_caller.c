/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/syscall.h>

#include "fusefs/core/step/request.h"
#include "fusefs/runtime/caller.h"

/* Signals by number, 0: none. */
struct process {
    int own; /* pending for the thread */
    int shared;
    int blocked;
    int ignored;
    int caught;
    int tracer;
};

static unsigned long long set_of(int signal)
{
    return signal ? 1ULL << (signal - 1) : 0;
}

static enum caller judge(struct process p)
{
    char text[512];
    snprintf(text, sizeof(text),
             "Name:\tSigPnd: 100\nTracerPid:\t%d\nGroups:\t4 24 \nSigQ:\t1/7823\nSigPnd:\t%016llx\n"
             "ShdPnd:\t%016llx\nSigBlk:\t%016llx\nSigIgn:\t%016llx\nSigCgt:\t%016llx\n",
             p.tracer, set_of(p.own), set_of(p.shared), set_of(p.blocked), set_of(p.ignored),
             set_of(p.caught));
    return caller_read(text);
}

static void test_incomplete_status_is_unknown(void **state)
{
    (void)state;
    assert_int_equal(caller_read("Name:\tcat\nGroups:\t4 24"), CALLER_ASKS);
    assert_int_equal(caller_read("SigPnd:\t0000000000000002\nSigCgt:\t0000"), CALLER_ASKS);
}

static void test_who_dies(void **state)
{
    (void)state;
    assert_int_equal(judge((struct process){ .own = SIGKILL }), CALLER_DIES);
    assert_int_equal(judge((struct process){ .shared = SIGQUIT }), CALLER_DIES);
    assert_int_equal(judge((struct process){ .own = SIGSEGV, .caught = SIGINT }), CALLER_DIES);
    assert_int_equal(judge((struct process){ .own = SIGKILL, .tracer = 7 }), CALLER_DIES);
    assert_int_equal(judge((struct process){ .shared = SIGRTMAX }), CALLER_DIES);
}

static void test_who_asks(void **state)
{
    (void)state;
    assert_int_equal(judge((struct process){ .shared = SIGINT, .caught = SIGINT }), CALLER_ASKS);
    assert_int_equal(judge((struct process){ .own = SIGALRM, .caught = SIGALRM }), CALLER_ASKS);
    assert_int_equal(caller_look(0), CALLER_ASKS); /* in a PID namespace that we do not see */
}

static void test_who_waits_on(void **state)
{
    (void)state;
    const int quiet[] = { SIGCHLD, SIGURG, SIGWINCH, SIGCONT, SIGPROF, SIGVTALRM };
    for (size_t i = 0; i < sizeof(quiet) / sizeof(quiet[0]); i++) {
        assert_int_equal(judge((struct process){ .own = quiet[i], .caught = quiet[i] }),
                         CALLER_WAITS);
    }
    assert_int_equal(judge((struct process){ 0 }),
                     CALLER_WAITS); /* it has been handled elsewhere */
    assert_int_equal(judge((struct process){ .shared = SIGTERM, .blocked = SIGTERM }),
                     CALLER_WAITS);
    assert_int_equal(judge((struct process){ .shared = SIGINT, .ignored = SIGINT }), CALLER_WAITS);
    assert_int_equal(judge((struct process){ .shared = SIGTSTP }), CALLER_STOPS);
    assert_int_equal(judge((struct process){ .shared = SIGTRAP, .tracer = 7 }), CALLER_WAITS);
}

static void test_who_only_reads(void **state)
{
    (void)state;
    char text[128];
    const struct {
        long number;
        int flags;
        bool is_reading;
    } calls[] = {
        { SYS_openat, O_DIRECTORY, true }, { SYS_openat, O_PATH | O_DIRECTORY, false },
        { SYS_newfstatat, O_PATH, true },  { SYS_inotify_add_watch, 0, false },
        { SYS_chdir, 0, false },           { SYS_mount, 0, false },
    };
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        snprintf(text, sizeof(text), "%ld 0xffffff9c 0x7ffe1000 0x%x 0x0 0x0 0x0 0x7ffe 0x7f00\n",
                 calls[i].number, calls[i].flags);
        assert_int_equal(caller_read_call(text), calls[i].is_reading);
    }
    assert_false(caller_read_call("running\n"));
    assert_false(caller_only_reads(0));
}

/* What becomes of a request after half a second and after two: '-' it goes on, 'w' it ends if it can be called back,
 * 'e' it ends, 'b' if it cannot be called back it ends all the same. */
static void expect_end(enum request_kind kind, enum caller caller, const char *expected)
{
    for (int i = 0; i < 2; i++) {
        bool must_withdraw = false;
        bool ends = request_may_end(kind, caller, i ? 2000 : 500, &must_withdraw);
        const char *found = ends ? (must_withdraw ? "b" : "e") : (must_withdraw ? "w" : "-");
        assert_int_equal(found[0], expected[i]);
    }
}

static void test_who_is_let_go(void **state)
{
    (void)state;
    expect_end(REQUEST_READS, CALLER_WAITS, "--");
    expect_end(REQUEST_READS, CALLER_ASKS, "-e");
    expect_end(REQUEST_READS, CALLER_DIES, "ee");
    expect_end(REQUEST_CHANGES, CALLER_WAITS, "--");
    expect_end(REQUEST_CHANGES, CALLER_ASKS, "-w");
    expect_end(REQUEST_CHANGES, CALLER_DIES, "wb");
    expect_end(REQUEST_STANDS, CALLER_WAITS, "--");
    expect_end(REQUEST_STANDS, CALLER_ASKS, "--");
    expect_end(REQUEST_STANDS, CALLER_DIES, "-e");
    expect_end(REQUEST_READS, CALLER_STOPS, "--");
    expect_end(REQUEST_CHANGES, CALLER_STOPS, "--");
    expect_end(REQUEST_STANDS, CALLER_STOPS, "--");
    expect_end(REQUEST_QUEUES, CALLER_STOPS, "ee");
    expect_end(REQUEST_QUEUES, CALLER_WAITS, "--");
    expect_end(REQUEST_QUEUES, CALLER_ASKS, "ee");
    expect_end(REQUEST_QUEUES, CALLER_DIES, "ee");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_who_dies),      cmocka_unit_test(test_who_asks),
        cmocka_unit_test(test_who_waits_on),  cmocka_unit_test(test_who_only_reads),
        cmocka_unit_test(test_who_is_let_go), cmocka_unit_test(test_incomplete_status_is_unknown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
