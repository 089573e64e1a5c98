/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_silence.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum result { NONE, ELSEWHERE, OWN, ALIVE };

struct row {
    int64_t now_ms;
    int64_t since_ms;
    int unsent_bytes;
    enum result result;
    enum zkc_silence_action action;
    int wait_ms;
};

static int64_t stake_from_ms; /* the mount has a change in flight from this time on */

static void play(struct zkc_silence_timing timing, const struct row *rows, size_t count)
{
    struct zkc_silence s = { .since_ms = 0 };
    for (const struct row *r = rows; r < rows + count; r++) {
        struct zkc_silence_input in = { .since_ms = r->since_ms,
                                        .unsent_bytes = r->unsent_bytes,
                                        .is_alive = r->result == ALIVE,
                                        .has_stake = r->now_ms >= stake_from_ms,
                                        .timing = timing };
        if (r->result == ELSEWHERE || r->result == OWN) {
            in.proof = r->result == OWN ? ZKC_SILENCE_AT_OWN_ADDRESS : ZKC_SILENCE_ELSEWHERE;
        }
        int wait_ms;
        assert_int_equal(zkc_silence_step(&s, &in, r->now_ms, &wait_ms), r->action);
        assert_int_equal(wait_ms, r->wait_ms);
    }
}

#define PLAY(timing, rows) play(timing, rows, sizeof(rows) / sizeof((rows)[0]))

static const struct zkc_silence_timing lease = { .probe_ms = 500, .grace_ms = 250 };

static void test_server_is_left_after_a_probe_and_the_grace_period(void **state)
{
    (void)state;
    const struct row rows[] = {
        { 900, 0, 0, NONE, ZKC_SILENCE_WAIT, -1 },
        { 1000, 1000, 0, NONE, ZKC_SILENCE_WAIT, 500 },
        { 1500, 1000, 0, NONE, ZKC_SILENCE_PROBE, 500 },
        { 1510, 1000, 0, ELSEWHERE, ZKC_SILENCE_WAIT, 250 },
        { 1600, 1000, 0, ELSEWHERE, ZKC_SILENCE_WAIT, 160 },
        { 1760, 1000, 0, NONE, ZKC_SILENCE_LEAVE, -1 },
    };
    PLAY(lease, rows);
}

static void test_server_is_kept_while_it_gives_signs_of_life(void **state)
{
    (void)state;
    const struct row rows[] = {
        { 1500, 1000, 0, NONE, ZKC_SILENCE_PROBE, 500 },
        { 1501, 1000, 0, ALIVE, ZKC_SILENCE_WAIT, 499 },
        { 1510, 1000, 0, ELSEWHERE, ZKC_SILENCE_WAIT, 490 },
        { 2000, 1000, 0, NONE, ZKC_SILENCE_PROBE, 500 },
        { 2010, 1000, 0, ELSEWHERE, ZKC_SILENCE_WAIT, 250 },
        { 2020, 1000, 0, ALIVE, ZKC_SILENCE_WAIT, 240 },
        { 2260, 1000, 0, NONE, ZKC_SILENCE_PROBE, 500 },
        { 2270, 1000, 0, ELSEWHERE, ZKC_SILENCE_WAIT, 250 },
        { 2520, 1000, 0, NONE, ZKC_SILENCE_LEAVE, -1 },
    };
    PLAY(lease, rows);
}

static void test_live_server_is_left_unless_a_change_is_in_flight_by_then(void **state)
{
    (void)state;
    struct row rows[] = {
        { 1500, 1000, 0, NONE, ZKC_SILENCE_PROBE, 500 },
        { 1501, 1000, 0, ALIVE, ZKC_SILENCE_WAIT, 499 },
        { 1510, 1000, 0, ELSEWHERE, ZKC_SILENCE_WAIT, 250 },
        { 1760, 1000, 0, NONE, ZKC_SILENCE_LEAVE, -1 },
    };
    stake_from_ms = INT64_MAX;
    PLAY(lease, rows);
    stake_from_ms = 1760;
    rows[3] = (struct row){ 1760, 1000, 0, NONE, ZKC_SILENCE_PROBE, 500 };
    PLAY(lease, rows);
    stake_from_ms = 0;
}

static void test_sign_of_life_behind_a_load_balancer_does_not_count(void **state)
{
    (void)state;
    const struct row rows[] = {
        { 1500, 1000, 0, NONE, ZKC_SILENCE_PROBE, 500 },
        { 1501, 1000, 0, ALIVE, ZKC_SILENCE_WAIT, 499 },
        { 1510, 1000, 0, OWN, ZKC_SILENCE_WAIT, 250 },
        { 1520, 1000, 0, ELSEWHERE, ZKC_SILENCE_WAIT, 240 },
        { 1760, 1000, 0, NONE, ZKC_SILENCE_LEAVE, -1 },
    };
    PLAY(lease, rows);
}

static void test_silence_alone_never_moves_the_mount(void **state)
{
    (void)state;
    const struct row rows[] = {
        { 1500, 1000, 0, NONE, ZKC_SILENCE_PROBE, 500 },
        { 2000, 1000, 0, NONE, ZKC_SILENCE_PROBE, 500 },
        { 9000, 1000, 0, NONE, ZKC_SILENCE_PROBE, 500 },
    };
    PLAY(lease, rows);
}

static void test_input_from_the_server_voids_a_probe(void **state)
{
    (void)state;
    const struct row rows[] = {
        { 1500, 1000, 0, NONE, ZKC_SILENCE_PROBE, 500 },
        { 1510, 1000, 0, ELSEWHERE, ZKC_SILENCE_WAIT, 250 },
        { 1760, 1700, 0, ELSEWHERE, ZKC_SILENCE_WAIT, 440 },
        { 2200, 1700, 0, NONE, ZKC_SILENCE_PROBE, 500 },
    };
    PLAY(lease, rows);
}

static void test_upload_is_no_silence_while_it_advances(void **state)
{
    (void)state;
    const struct row rows[] = {
        { 1500, 1000, 9000, NONE, ZKC_SILENCE_PROBE, 500 },
        { 1510, 1000, 9000, ELSEWHERE, ZKC_SILENCE_WAIT, 250 },
        { 1760, 1000, 5000, NONE, ZKC_SILENCE_WAIT, 500 },
        { 2260, 1000, 5000, NONE, ZKC_SILENCE_PROBE, 500 },
    };
    PLAY(lease, rows);
}

static void test_probes_of_an_attempt_back_off(void **state)
{
    (void)state;
    const struct row rows[] = {
        { 1000, 1000, 0, NONE, ZKC_SILENCE_WAIT, 200 },
        { 1200, 1000, 0, NONE, ZKC_SILENCE_PROBE, 200 },
        { 1400, 1000, 0, NONE, ZKC_SILENCE_PROBE, 400 },
        { 1800, 1000, 0, NONE, ZKC_SILENCE_PROBE, 800 },
    };
    PLAY(zkc_silence_timing_of_attempt(false), rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_server_is_left_after_a_probe_and_the_grace_period),
        cmocka_unit_test(test_server_is_kept_while_it_gives_signs_of_life),
        cmocka_unit_test(test_live_server_is_left_unless_a_change_is_in_flight_by_then),
        cmocka_unit_test(test_sign_of_life_behind_a_load_balancer_does_not_count),
        cmocka_unit_test(test_silence_alone_never_moves_the_mount),
        cmocka_unit_test(test_input_from_the_server_voids_a_probe),
        cmocka_unit_test(test_upload_is_no_silence_while_it_advances),
        cmocka_unit_test(test_probes_of_an_attempt_back_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
