/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>

#include "ctl/core/publish_sm.h"

enum { TEXT_BYTES = 32, COPIES = 16, STEPS_MAX = 24 };

/* What happens at one step of a run. */
enum fault { NONE, KILL, KILL_HALFWAY, LOST_REQUEST, LOST_REPLY, PLAIN_SAVE, FULL_HISTORY };

/* A file, its history, and hosts that reject each value that begins with "bad". */
struct world {
    char file[TEXT_BYTES];
    char copies[COPIES][TEXT_BYTES];
    struct buf log;
    enum publish_history history;
    const char *base;
    int stores, retries;
};

static void set_value(struct file_value *v, const char *text)
{
    v->exists = true;
    buf_append_str(&v->bytes, text);
}

static void set_text(char text[TEXT_BYTES], const struct file_value *v)
{
    snprintf(text, TEXT_BYTES, "%.*s", (int)v->bytes.len, (const char *)v->bytes.data);
}

static void load(const struct world *w, struct publish *p)
{
    struct publish_round *r = &p->round;
    int line;
    snprintf(r->time, sizeof(r->time), "2026-12-31T21:06:55Z");
    set_value(&r->current, w->file);
    r->current.exists = w->file[0] != '\0';
    if (p->history == PUBLISH_KEEPS_HISTORY && w->log.len > 0) {
        assert_int_equal(history_log_parse(&r->log, &w->log, &line), HISTORY_INTACT);
    } else {
        history_log_init(&r->log, "../f");
    }
    for (size_t i = 0; i < PUBLISH_RECENT_COPIES && publish_find_needed(&r->log, i); i++) {
        r->recent[i].number = publish_find_needed(&r->log, i)->number;
        set_value(&r->recent[i].value, w->copies[r->recent[i].number]);
    }
    r->verdict = strncmp(w->file, "bad", 3) == 0 ? CENSUS_REJECTED : CENSUS_APPLIED;
}

static void save(struct world *w, const struct publish_round *r, enum fault fault)
{
    for (int i = 0; i < r->new_count; i++) {
        assert_in_range(r->new_copies[i].number, 1, COPIES - 1);
        set_text(w->copies[r->new_copies[i].number], &r->new_copies[i].value);
    }
    if (fault != KILL_HALFWAY) {
        buf_reset(&w->log);
        history_log_format(&r->log, &w->log);
    }
}

static bool file_has(const struct world *w, const struct file_value *v)
{
    return file_value_has_bytes(
        v, &(struct buf){ .data = (uint8_t *)w->file, .len = strlen(w->file) });
}

static enum publish_event store(struct world *w, const struct publish *p, enum fault fault)
{
    if (!file_has(w, &p->round.current)) {
        return PUBLISH_ON_CONFLICT;
    }
    set_text(w->file, publish_target(p));
    for (size_t i = strlen(w->file); fault == KILL_HALFWAY && i < p->round.current.bytes.len; i++) {
        w->file[i] = '\n';
    }
    w->stores++;
    return PUBLISH_ON_OK;
}

static enum publish_event perform(struct world *w, struct publish *p, enum fault fault)
{
    if (p->state == PUBLISH_LOAD) {
        load(w, p);
    } else if ((p->state == PUBLISH_PREPARE || p->state == PUBLISH_COMMIT) &&
               p->history == PUBLISH_KEEPS_HISTORY) {
        if (fault == FULL_HISTORY) {
            return PUBLISH_ON_HISTORY_ERROR;
        }
        save(w, &p->round, fault);
    } else if (p->state == PUBLISH_CREATE || p->state == PUBLISH_STORE) {
        return store(w, p, fault);
    } else if (p->state == PUBLISH_RETRY) {
        w->retries++;
    } else if (p->state == PUBLISH_WAIT && !file_has(w, &p->value)) {
        return PUBLISH_ON_CONFLICT;
    } else if (p->state == PUBLISH_WAIT && strncmp(w->file, "bad", 3) == 0) {
        return PUBLISH_ON_REJECTED;
    }
    return PUBLISH_ON_OK;
}

/* A killed run returns PUBLISH_STOPPED. */
static enum publish_result run(struct world *w, const char *value, enum fault fault, int at)
{
    struct publish p = {
        .author = "ann", .message = "", .has_group = true, .retries = true, .history = w->history
    };
    set_value(&p.value, value);
    if (w->base) {
        set_value(&p.base, w->base);
    }
    for (int step = 0; p.state != PUBLISH_DONE; step++) {
        assert_true(step < STEPS_MAX);
        enum fault now = step == at ? fault : NONE;
        if (now == PLAIN_SAVE) {
            snprintf(w->file, TEXT_BYTES, "plain");
        }
        enum publish_event event = now == LOST_REQUEST ? PUBLISH_ON_OUTAGE : perform(w, &p, now);
        if (now == KILL || now == KILL_HALFWAY) {
            p.result = PUBLISH_STOPPED;
            break;
        }
        publish_step(&p, now == LOST_REPLY ? PUBLISH_ON_OUTAGE : event);
    }
    publish_fini(&p);
    return p.result;
}

static void assert_entry(const struct world *w, size_t age, enum history_state state,
                         const char *value)
{
    struct history_log log;
    int line;
    assert_int_equal(history_log_parse(&log, &w->log, &line), HISTORY_INTACT);
    const struct history_entry *e = history_log_find_recent(&log, age);
    assert_int_equal(e->state, state);
    assert_string_equal(w->copies[e->number], value);
    history_log_fini(&log);
}

static const char *const values[] = { "good", "good and longer", "bad", "bad and longer" };

static void check_two_faults(const char *value, enum fault fault, int first, int second)
{
    struct world w = { .file = "the old", .base = "the old", .history = PUBLISH_KEEPS_HISTORY };
    run(&w, value, fault, first);
    run(&w, value, fault, second);
    enum publish_result result = run(&w, value, NONE, 0);
    if (value[0] == 'g') {
        assert_int_equal(result, PUBLISH_SUCCEEDED);
        assert_string_equal(w.file, value);
        assert_entry(&w, 0, HISTORY_APPLIED, value);
        assert_entry(&w, 1, HISTORY_FOUND, "the old");
    } else {
        assert_int_equal(result, PUBLISH_REJECTED);
        assert_string_equal(w.file, "the old");
        assert_entry(&w, 0, HISTORY_RESTORED, "the old");
        assert_entry(&w, 1, HISTORY_FAILED, value);
    }
    buf_fini(&w.log);
}

static void test_same_command_finishes_after_faults_at_any_two_steps(void **state)
{
    (void)state;
    for (size_t v = 0; v < sizeof(values) / sizeof(values[0]); v++) {
        for (enum fault fault = KILL; fault <= LOST_REPLY; fault++) {
            for (int i = 0; i < 13 * 13; i++) {
                check_two_faults(values[v], fault, i / 13, i % 13);
            }
        }
    }
}

static void test_plain_save_at_any_step_survives_a_publisher_with_a_base(void **state)
{
    (void)state;
    for (int step = 0; step <= 8; step++) { /* the last is the store of the restore */
        struct world w = { .file = "old", .base = "old", .history = PUBLISH_KEEPS_HISTORY };
        assert_int_equal(run(&w, "bad", PLAIN_SAVE, step),
                         step <= 3 ? PUBLISH_STALE : PUBLISH_REPLACED);
        assert_string_equal(w.file, "plain");
        buf_fini(&w.log);
    }
}

static void test_plain_save_before_the_store_is_kept_and_restored(void **state)
{
    (void)state;
    for (int step = 0; step <= 3; step++) {
        struct world w = { .file = "old", .history = PUBLISH_KEEPS_HISTORY };
        assert_int_equal(run(&w, "bad", PLAIN_SAVE, step), PUBLISH_REJECTED);
        assert_string_equal(w.file, "plain");
        assert_entry(&w, 2, HISTORY_FOUND, "plain");
        buf_fini(&w.log);
    }
}

static void test_neither_an_outage_nor_a_full_history_leaves_a_bad_value(void **state)
{
    (void)state;
    for (int step = 0; step < STEPS_MAX; step++) {
        struct world w = { .file = "old" };
        run(&w, "bad", LOST_REQUEST, step);
        run(&w, "bad", LOST_REPLY, step);
        w.history = PUBLISH_KEEPS_HISTORY;
        run(&w, "bad", FULL_HISTORY, step);
        assert_string_equal(w.file, "old");
        assert_int_equal(w.retries, 0);
        buf_fini(&w.log);
    }
}

static void test_unrecorded_success_is_a_failure(void **state)
{
    struct world w = { .file = "old", .history = PUBLISH_KEEPS_HISTORY };
    (void)state;
    assert_int_equal(run(&w, "good", FULL_HISTORY, 4), PUBLISH_FAILED);
    assert_string_equal(w.file, "good");
    buf_fini(&w.log);
}

static void test_padding_does_not_make_the_base_stale(void **state)
{
    struct world w = { .file = "the old", .base = "the old" };
    (void)state;
    run(&w, "bad and longer", KILL_HALFWAY, 8);
    assert_string_equal(w.file, "the old\n\n\n\n\n\n\n");
    assert_int_equal(run(&w, "bad and longer", NONE, 0), PUBLISH_REJECTED);
    run(&w, "good", KILL_HALFWAY, 3);
    assert_string_equal(w.file, "good\n\n\n");
    assert_int_equal(run(&w, "other", NONE, 0), PUBLISH_STALE);
    assert_int_equal(run(&w, "good", NONE, 0), PUBLISH_SUCCEEDED);
    assert_string_equal(w.file, "good");
}

static void test_first_value_stays_and_equal_bytes_are_only_retried(void **state)
{
    struct world w = { .history = PUBLISH_KEEPS_HISTORY };
    (void)state;
    for (int retries = 0; retries < 2; retries++) {
        assert_int_equal(run(&w, "bad", NONE, 0), PUBLISH_REJECTED);
        assert_entry(&w, 0, HISTORY_FAILED, w.file);
        assert_int_equal(w.stores, 1);
        assert_int_equal(w.retries, retries);
    }
    buf_fini(&w.log);
}

static void test_first_value_is_stored_once_and_logged_after_a_fault_at_any_step(void **state)
{
    enum { CREATE_STEP = 2 };
    (void)state;
    for (enum fault fault = KILL; fault <= LOST_REPLY; fault++) {
        for (int step = 0; step < STEPS_MAX; step++) {
            struct world w = { .history = PUBLISH_KEEPS_HISTORY };
            run(&w, "good", fault, step);
            bool is_unlogged = w.stores == 1 && w.log.len == 0;
            assert_true(!is_unlogged || (fault <= KILL_HALFWAY && step <= CREATE_STEP + 1));
            assert_int_equal(run(&w, "good", NONE, 0), PUBLISH_SUCCEEDED);
            assert_entry(&w, 0, is_unlogged ? HISTORY_FOUND : HISTORY_APPLIED, "good");
            assert_int_equal(w.stores, 1);
            buf_fini(&w.log);
        }
    }
}

static void test_rejected_value_of_a_deleted_file_brings_no_old_copy_back(void **state)
{
    struct world w = { .history = PUBLISH_KEEPS_HISTORY };
    (void)state;
    run(&w, "good", NONE, 0);
    w.file[0] = '\0';
    assert_int_equal(run(&w, "bad", NONE, 0), PUBLISH_REJECTED);
    assert_string_equal(w.file, "bad");
    buf_fini(&w.log);
}

static void test_next_value_ends_an_interrupted_entry(void **state)
{
    (void)state;
    for (int step = 3; step <= 4; step++) {
        struct world w = { .file = "old", .history = PUBLISH_KEEPS_HISTORY };
        run(&w, "one", KILL, step);
        assert_int_equal(run(&w, "two", NONE, 0), PUBLISH_SUCCEEDED);
        assert_entry(&w, 1, step == 3 ? HISTORY_STORED : HISTORY_REPLACED, "one");
        buf_fini(&w.log);
    }
}

static void test_rollback_skips_the_rejected_values_of_killed_runs(void **state)
{
    static const char *const killed[] = { "bad and longer", "bad 2", "bad 3", "bad 4" };
    (void)state;
    for (enum fault fault = KILL; fault <= KILL_HALFWAY; fault++) {
        for (int i = 0; i < 7 * 7 * 7; i++) { /* the last step of each run is its wait */
            struct world w = { .file = "the old", .history = PUBLISH_KEEPS_HISTORY };
            const int steps[] = { 4, i / 49, i / 7 % 7, i % 7 };
            for (int k = 0; k < 4; k++) {
                run(&w, killed[k], fault, steps[k]);
            }
            assert_int_equal(run(&w, "bad 4", NONE, 0), PUBLISH_REJECTED);
            assert_string_equal(w.file, "the old");
            buf_fini(&w.log);
        }
    }
}

static void test_rollback_restores_an_edit_by_hand_after_a_killed_run(void **state)
{
    static const char *const edits[] = { "plain", "bad by hand" };
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct world w = { .file = "old", .history = PUBLISH_KEEPS_HISTORY };
        run(&w, "bad", KILL, 4);
        snprintf(w.file, TEXT_BYTES, "%s", edits[i]);
        assert_int_equal(run(&w, "bad 2", NONE, 0), PUBLISH_REJECTED);
        assert_string_equal(w.file, edits[i]);
        buf_fini(&w.log);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_same_command_finishes_after_faults_at_any_two_steps),
        cmocka_unit_test(test_plain_save_at_any_step_survives_a_publisher_with_a_base),
        cmocka_unit_test(test_plain_save_before_the_store_is_kept_and_restored),
        cmocka_unit_test(test_neither_an_outage_nor_a_full_history_leaves_a_bad_value),
        cmocka_unit_test(test_unrecorded_success_is_a_failure),
        cmocka_unit_test(test_padding_does_not_make_the_base_stale),
        cmocka_unit_test(test_first_value_stays_and_equal_bytes_are_only_retried),
        cmocka_unit_test(test_first_value_is_stored_once_and_logged_after_a_fault_at_any_step),
        cmocka_unit_test(test_rejected_value_of_a_deleted_file_brings_no_old_copy_back),
        cmocka_unit_test(test_next_value_ends_an_interrupted_entry),
        cmocka_unit_test(test_rollback_skips_the_rejected_values_of_killed_runs),
        cmocka_unit_test(test_rollback_restores_an_edit_by_hand_after_a_killed_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
