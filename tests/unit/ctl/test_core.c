/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <signal.h>
#include <stdlib.h>

#include "ctl/core/ending.h"
#include "ctl/core/lease.h"
#include "ctl/core/report.h"
#include "ctl/core/words.h"

static void test_lease_terminates_at_a_third_and_kills_at_half(void **state)
{
    struct lease lease = { .phase = LEASE_HELD };
    (void)state;
    lease_confirm(&lease, 1000, 6000);
    assert_int_equal(lease_step(&lease, 3699), 0);
    lease_confirm(&lease, 2000, 6000);
    assert_int_equal(lease_step(&lease, 4699), 0);
    assert_int_equal(lease_step(&lease, 4700), SIGTERM);
    lease_confirm(&lease, 4701, 6000); /* too late */
    assert_int_equal(lease_deadline(&lease), 5000);
    assert_int_equal(lease_step(&lease, 4999), 0);
    assert_int_equal(lease_step(&lease, 5000), SIGKILL);
    assert_int_equal(lease_step(&lease, 9000), 0);
}

static void test_lost_lock_kills_at_once_and_surrender_does_not(void **state)
{
    struct lease lease = { .phase = LEASE_HELD };
    (void)state;
    lease_confirm(&lease, 1000, 6000);
    lease_surrender(&lease);
    assert_int_equal(lease_step(&lease, 1001), SIGTERM);
    assert_int_equal(lease_step(&lease, 1002), 0);
    lease_confirm(&lease, 1003, 0);
    assert_int_equal(lease_step(&lease, 1003), SIGKILL);
}

static const struct ending_rules unlimited = { .timeout_ms = INT64_MAX,
                                               .ends_leftovers = true,
                                               .linger_ms = 5000,
                                               .grace_ms = INT64_MAX,
                                               .patience_ms = INT64_MAX };

static void begin_under_lock(struct ending *e)
{
    struct lease lease = { .phase = LEASE_HELD };
    lease_confirm(&lease, 0, 30000);
    ending_init(e, &unlimited, &lease, 0);
}

static void test_leftovers_linger_and_are_then_ended_within_the_lease(void **state)
{
    struct ending e;
    (void)state;
    begin_under_lock(&e);
    assert_int_equal(ending_step(&e, ENDING_EXITED, 1000), ENDING_WAIT);
    assert_int_equal(ending_deadline(&e), 6000);
    assert_int_equal(ending_step(&e, ENDING_EXITED, 5999), ENDING_WAIT);
    assert_int_equal(ending_step(&e, ENDING_EXITED, 6000), ENDING_TERMINATE);
    assert_int_equal(e.cause, ENDING_BY_LINGER);
    assert_int_equal(ending_step(&e, ENDING_EXITED, 14999), ENDING_WAIT);
    assert_int_equal(ending_step(&e, ENDING_EXITED, 15000), ENDING_KILL);
    assert_int_equal(ending_step(&e, ENDING_EXITED, 1000000), ENDING_WAIT);
    assert_int_equal(ending_step(&e, ENDING_GONE, 1000001), ENDING_FINISH);
}

static void test_loss_or_stop_cuts_the_linger_time(void **state)
{
    struct ending e;
    (void)state;
    begin_under_lock(&e);
    assert_int_equal(ending_step(&e, ENDING_EXITED, 1000), ENDING_WAIT);
    struct ending stopped = e;
    lease_confirm(&e.lease, 1001, 0);
    assert_int_equal(ending_step(&e, ENDING_EXITED, 1001), ENDING_KILL);
    assert_int_equal(e.cause, ENDING_BY_LEASE);
    assert_int_equal(ending_step(&stopped, ENDING_STOPPED, 1001), ENDING_TERMINATE);
    assert_int_equal(stopped.cause, ENDING_BY_STOP);
}

static void test_script_is_terminated_killed_and_given_up(void **state)
{
    const struct ending_rules rules = { .timeout_ms = 100, .grace_ms = 10, .patience_ms = 50 };
    struct ending e;
    (void)state;
    ending_init(&e, &rules, NULL, 0);
    struct ending in_time = e;
    assert_int_equal(ending_step(&in_time, ENDING_EXITED, 100), ENDING_FINISH);
    assert_int_equal(in_time.cause, ENDING_NO_CAUSE);
    assert_int_equal(ending_step(&e, ENDING_RUNNING, 99), ENDING_WAIT);
    assert_int_equal(ending_step(&e, ENDING_RUNNING, 100), ENDING_TERMINATE);
    assert_int_equal(ending_step(&e, ENDING_EXITED, 109), ENDING_WAIT);
    assert_int_equal(ending_step(&e, ENDING_STOPPED, 110), ENDING_KILL);
    assert_int_equal(ending_deadline(&e), 160);
    assert_int_equal(ending_step(&e, ENDING_STOPPED, 159), ENDING_WAIT);
    assert_int_equal(ending_step(&e, ENDING_STOPPED, 160), ENDING_FINISH);
    assert_int_equal(e.cause, ENDING_BY_TIMEOUT);
}

static struct report parse(const char *text)
{
    struct report r;
    report_parse(&r, text, strlen(text));
    return r;
}

static void test_report_has_a_stable_format(void **state)
{
    static const char text[] =
        "zkfsctl 1\nstate failed\nversion v\nhost h\nsource ../a b\nattempts 2\n\na\nb\n";
    struct buf out = BUF_EMPTY;
    struct report r = parse(text);
    (void)state;
    assert_string_equal(r.message, "a\nb");
    report_format(&r, &out);
    char *again = buf_take_str(&out);
    assert_string_equal(again, text);
    free(again);
    assert_int_equal(parse("").state, REPORT_NONE);
    assert_int_equal(parse("zkfsctl 1\nnew\nkey x\nstate applied").state, REPORT_APPLIED);
    assert_int_equal(parse("zkfsctl 2\nstate applied\n").state, REPORT_UNKNOWN);
    assert_int_equal(parse("zkfsctl 1\nstate new\n").state, REPORT_UNKNOWN);
    assert_true(words_hash(WORDS_HASH_START, "a", 1) == UINT64_C(0xaf63dc4c8601ec8c));
}

static void test_record_of_a_member_has_a_stable_format_and_ignores_retries(void **state)
{
    static const char text[] =
        "zkfsctl 1\nstate applied\nversion 8c2f\nhost web3\nsince 1800000000\n";
    struct report record = { .host = "web3" };
    struct buf bytes = BUF_EMPTY;
    (void)state;
    assert_false(report_has_content(&record, ""));
    struct report status = { .state = REPORT_APPLIED, .version = "8c2f-0x1c" };
    assert_true(report_update_record(&record, &status, 1800000000));
    assert_false(report_update_record(&record, &status, 1800000001));
    report_format(&record, &bytes);
    char *formatted = buf_take_str(&bytes);
    assert_string_equal(formatted, text);
    free(formatted);
    report_parse(&record, text, sizeof(text) - 1);
    assert_int_equal(record.since_s, 1800000000);
    assert_true(report_has_content(&record, "8c2f-0x99"));
    assert_false(report_has_content(&record, "8c2-0x1c"));
    assert_false(report_has_content(&record, "8c2f0-0x1c"));
}

static void test_record_vouches_for_no_content_during_an_install_or_after_a_failure(void **state)
{
    const struct report applied = { .state = REPORT_APPLIED, .version = "old-0x1" };
    (void)state;
    for (enum report_state next = REPORT_PENDING; next <= REPORT_HELD; next++) {
        struct report record = { .state = REPORT_PENDING };
        const struct report status = { .state = next, .version = "new-0x1" };
        bool is_untouched = next == REPORT_PENDING || next == REPORT_REFUSED || next == REPORT_HELD;
        report_update_record(&record, &applied, 1);
        assert_int_equal(report_update_record(&record, &status, 2), !is_untouched);
        assert_int_equal(report_has_content(&record, applied.version), is_untouched);
        report_update_record(&record, &applied, 3);
        assert_true(report_has_content(&record, applied.version));
        assert_int_equal(record.since_s, next == REPORT_APPLIED ? 3 : 1);
    }
}

static void test_only_an_undecided_host_with_a_known_source_follows_another(void **state)
{
    struct report host = parse("zkfsctl 1\nstate applied\nversion v\nhost h\nsource ../a\n");
    struct report older = parse("zkfsctl 1\nstate applied\nversion v\nhost h\n");
    (void)state;
    assert_true(report_follows_other_source(&host, "w", "../b"));
    assert_false(report_follows_other_source(&host, "w", "../a"));
    assert_false(report_follows_other_source(&host, "v", "../b"));
    assert_false(report_follows_other_source(&host, "w", ""));
    assert_false(report_follows_other_source(&older, "w", "../b"));
}

static void test_long_message_is_cut_between_characters(void **state)
{
    struct report r;
    (void)state;
    report_set(&r, REPORT_FAILED, "%*s\xc3\xa4", REPORT_MESSAGE_BYTES - 2, "");
    assert_int_equal(strlen(r.message), REPORT_MESSAGE_BYTES - 2);
}

static bool holds(const char *text, bool is_vacant)
{
    struct report turn = parse(text);
    struct report outcome = { .state = REPORT_PENDING, .host = "other" };
    bool result = report_holds_version(&turn, is_vacant, "v", &outcome);
    assert_int_equal(outcome.state, result ? REPORT_HELD : REPORT_PENDING);
    return result;
}

static void test_failed_abandoned_or_unknown_turn_holds_the_version(void **state)
{
    (void)state;
    assert_true(holds("zkfsctl 1\nstate failed\nversion v\n", false));
    assert_true(holds("zkfsctl 1\nstate running\nversion v\n", true));
    assert_true(holds("zkfsctl 2\n", false));
    assert_false(holds("zkfsctl 1\nstate running\nversion v\n", false));
    assert_false(holds("zkfsctl 1\nstate failed\nversion other\n", true));
    assert_false(holds("zkfsctl 1\nstate applied\nversion v\n", true));
    assert_false(holds("", true));
}

static void test_host_settles_unless_a_turn_shows_its_reload_or_failure(void **state)
{
    (void)state;
    struct report host = { .state = REPORT_RUNNING, .version = "2", .host = "a" };
    struct report turns[] = { { .state = REPORT_RUNNING, .version = "2", .host = "b" },
                              { .state = REPORT_FAILED, .version = "1", .host = "a" },
                              host };
    assert_true(report_is_settling(&host, turns, 2));
    assert_false(report_is_settling(&host, turns, 3));
    turns[2].state = REPORT_FAILED;
    assert_false(report_is_settling(&host, turns, 3));
    turns[2].state = REPORT_APPLIED;
    assert_true(report_is_settling(&host, turns, 3));
    turns[2] = (struct report){ .state = REPORT_UNKNOWN };
    assert_false(report_is_settling(&host, turns, 3));
    host.state = REPORT_PENDING;
    assert_false(report_is_settling(&host, turns, 2));
}

static void test_durations(void **state)
{
    static const struct {
        const char *text;
        int64_t ms; /* -1: invalid */
    } cases[] = { { "0", 0 },       { "2", 2000 },     { ".25", 250 },
                  { "250ms", 250 }, { "1.5m", 90000 }, { "0.0001", 1 },
                  { "", -1 },       { ".", -1 },       { "-1", -1 },
                  { "1.2.3", -1 },  { "1x", -1 },      { "99999999999999999999h", -1 } };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        int64_t ms = -1;
        assert_int_equal(words_parse_duration(cases[i].text, &ms), cases[i].ms >= 0);
        assert_int_equal(ms, cases[i].ms);
    }
}

static void assert_escaped(enum words_syntax syntax, const char *expected)
{
    static const char text[] = "\"\\\n\x1b\xff\xc3\xa4";
    struct buf out = BUF_EMPTY;
    words_escape(&out, text, strlen(text), syntax);
    char *escaped = buf_take_str(&out);
    assert_string_equal(escaped, expected);
    free(escaped);
}

static void test_escapes_and_names(void **state)
{
    (void)state;
    assert_escaped(WORDS_TERMINAL, "\"\\\n\\x1b\\xff\xc3\xa4");
    assert_escaped(WORDS_JSON, "\\\"\\\\\\n\\u001b\\\\xff\xc3\xa4");
    assert_escaped(WORDS_PROMETHEUS, "\\\"\\\\\\n\\\\x1b\\\\xff\xc3\xa4");
    assert_true(words_is_name("[::1]:80 \xc3\xa4"));
    assert_false(words_is_name(""));
    assert_false(words_is_name(".."));
    assert_false(words_is_name("a/b"));
    assert_false(words_is_name("a\n"));
    assert_false(words_is_name("\xf0\x9f\x98\x80"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lease_terminates_at_a_third_and_kills_at_half),
        cmocka_unit_test(test_lost_lock_kills_at_once_and_surrender_does_not),
        cmocka_unit_test(test_leftovers_linger_and_are_then_ended_within_the_lease),
        cmocka_unit_test(test_loss_or_stop_cuts_the_linger_time),
        cmocka_unit_test(test_script_is_terminated_killed_and_given_up),
        cmocka_unit_test(test_report_has_a_stable_format),
        cmocka_unit_test(test_record_of_a_member_has_a_stable_format_and_ignores_retries),
        cmocka_unit_test(test_record_vouches_for_no_content_during_an_install_or_after_a_failure),
        cmocka_unit_test(test_only_an_undecided_host_with_a_known_source_follows_another),
        cmocka_unit_test(test_long_message_is_cut_between_characters),
        cmocka_unit_test(test_failed_abandoned_or_unknown_turn_holds_the_version),
        cmocka_unit_test(test_host_settles_unless_a_turn_shows_its_reload_or_failure),
        cmocka_unit_test(test_durations),
        cmocka_unit_test(test_escapes_and_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
