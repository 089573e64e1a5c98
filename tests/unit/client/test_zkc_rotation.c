/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_rotation.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/buf.h"

/* ---- helpers ------------------------------------------------------------------------------------------- */

struct fixture {
    struct zkc_rotation line;
    int64_t now_ms;
};

/* Addresses "a" to "z", one for each letter. Capitals are learned ones. */
static void set_addresses(struct fixture *f, const char *letters)
{
    struct address addresses[26];
    size_t count = strlen(letters);
    for (size_t i = 0; i < count; i++) {
        memset(&addresses[i], 0, sizeof(addresses[i]));
        addresses[i].text[0] = letters[i];
        addresses[i].host = "zk:2181";
        addresses[i].is_learned = letters[i] < 'a';
    }
    zkc_rotation_set(&f->line, addresses, count);
}

/* The next one, after the pause if there has to be one. */
static char take_next(struct fixture *f)
{
    int wait_ms = 0;
    const char *address = zkc_rotation_next(&f->line, f->now_ms, &wait_ms);
    if (!address) {
        assert_true(wait_ms > 0);
        f->now_ms += wait_ms;
        address = zkc_rotation_next(&f->line, f->now_ms, &wait_ms);
    }
    assert_non_null(address);
    return address[0];
}

static void fail_with(struct fixture *f, int error)
{
    zkc_rotation_note_failed(&f->line, f->now_ms, error);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    f->now_ms = 1000;
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    zkc_rotation_fini(&f->line);
    free(f);
    return 0;
}

/* ---- tests --------------------------------------------------------------------------------------------- */

static void test_each_address_gets_its_turn(void **state)
{
    struct fixture *f = *state;
    for (size_t count = 1; count <= 5; count++) {
        char letters[6] = "abcde";
        letters[count] = '\0';
        set_addresses(f, letters);
        char tried[11] = "";
        for (size_t i = 0; i < 2 * count; i++) {
            tried[i] = take_next(f);
            fail_with(f, ECONNREFUSED);
        }
        for (size_t i = 0; i < count; i++) {
            const char *first = strchr(tried, letters[i]);
            assert_non_null(first);
            assert_ptr_equal(strchr(first + 1, letters[i]), first + count);
        }
    }
}

static void test_pauses_grow_and_end(void **state)
{
    struct fixture *f = *state;
    set_addresses(f, "ab");
    int64_t longest_ms = 0;
    for (int round = 0; round < 20; round++) {
        int64_t began_ms = f->now_ms;
        take_next(f);
        assert_true(f->now_ms - began_ms >= longest_ms);
        longest_ms = f->now_ms - began_ms;
        fail_with(f, ECONNREFUSED);
        take_next(f);
        fail_with(f, ECONNREFUSED);
    }
    assert_int_equal(longest_ms, 1000);
    take_next(f);
    zkc_rotation_note_connected(&f->line, f->now_ms);
    f->now_ms += 60000;
    fail_with(f, ECONNRESET);
    int wait_ms;
    assert_non_null(zkc_rotation_next(&f->line, f->now_ms, &wait_ms));
}

/* A server that takes each connection and ends it at once is not asked without a pause. */
static void test_short_connections_are_failures(void **state)
{
    struct fixture *f = *state;
    set_addresses(f, "a");
    int64_t began_ms = f->now_ms;
    for (int i = 0; i < 10; i++) {
        take_next(f);
        zkc_rotation_note_connected(&f->line, f->now_ms);
        fail_with(f, ECONNRESET);
    }
    assert_true(f->now_ms - began_ms > 3000);
}

static void test_new_addresses_go_first(void **state)
{
    struct fixture *f = *state;
    set_addresses(f, "ab");
    take_next(f);
    fail_with(f, ETIMEDOUT);
    take_next(f);
    fail_with(f, ETIMEDOUT);
    set_addresses(f, "abc");
    assert_int_equal(take_next(f), 'c');
    fail_with(f, ETIMEDOUT);
    set_addresses(f, "");
    int wait_ms;
    assert_null(zkc_rotation_next(&f->line, f->now_ms, &wait_ms));
    assert_int_equal(wait_ms, -1);
}

static void test_a_slow_server_gets_more_time_each_round(void **state)
{
    struct fixture *f = *state;
    set_addresses(f, "a");
    int last_ms = 0;
    for (int round = 0; round < 5; round++) {
        take_next(f);
        int left_ms = zkc_rotation_left_ms(&f->line, f->now_ms, false);
        assert_true(left_ms > last_ms);
        assert_true(zkc_rotation_left_ms(&f->line, f->now_ms, true) > left_ms);
        assert_int_equal(zkc_rotation_left_ms(&f->line, f->now_ms + left_ms, false), 0);
        last_ms = left_ms;
        fail_with(f, ETIMEDOUT);
    }
}

static void test_given_addresses_come_before_learned_ones(void **state)
{
    struct fixture *f = *state;
    set_addresses(f, "Xa");
    for (int round = 0; round < 2; round++) {
        assert_int_equal(take_next(f), 'a');
        fail_with(f, ECONNREFUSED);
        assert_int_equal(take_next(f), 'X');
        fail_with(f, ECONNREFUSED);
    }
    assert_int_equal(take_next(f), 'a');
    zkc_rotation_note_connected(&f->line, f->now_ms);
    f->now_ms += 1000;
    fail_with(f, ECONNRESET);
    assert_int_equal(take_next(f), 'a');
    zkc_rotation_note_connected(&f->line, f->now_ms);
    f->now_ms += 1000;
    fail_with(f, 0);
    zkc_rotation_prefer(&f->line, "X");
    assert_int_equal(take_next(f), 'X');
}

static void test_it_says_what_is_wrong(void **state)
{
    struct fixture *f = *state;
    set_addresses(f, "ab");
    take_next(f);
    fail_with(f, ECONNREFUSED);
    take_next(f);
    fail_with(f, ZKC_ROTATION_REFUSES_SESSION);
    struct buf text = BUF_EMPTY;
    zkc_rotation_describe(&f->line, &text);
    char *got = buf_take_str(&text);
    assert_string_equal(got, "zk:2181 (a): Connection refused; "
                             "zk:2181 (b): closed the connection without a session");
    free(got);
}

static int wait_for_next(struct fixture *f)
{
    int wait_ms;
    assert_null(zkc_rotation_next(&f->line, f->now_ms, &wait_ms));
    return wait_ms;
}

/* Each try costs the server a connection. */
static void test_who_refuses_our_login_is_seldom_asked(void **state)
{
    struct fixture *f = *state;
    static const int rests_ms[] = { 1000, 2000, 4000, 8000, 16000, 30000, 30000, 30000 };
    set_addresses(f, "ab");
    for (size_t i = 0; i < sizeof(rests_ms) / sizeof(rests_ms[0]); i++) {
        for (int k = 0; k < 2; k++) {
            take_next(f);
            fail_with(f, ZKC_ROTATION_REFUSES_LOGIN);
        }
        assert_int_equal(wait_for_next(f), rests_ms[i]);
        f->now_ms += rests_ms[i];
    }
    assert_true(zkc_rotation_is_login_refused(&f->line));
    /* A connection that has lasted begins from the shortest. */
    take_next(f);
    zkc_rotation_note_connected(&f->line, f->now_ms);
    f->now_ms += 60000;
    fail_with(f, ECONNRESET);
    assert_false(zkc_rotation_is_login_refused(&f->line));
}

/* It gives a session, and ends the connection with the first answer. */
static void test_who_wants_a_login_is_seldom_asked(void **state)
{
    struct fixture *f = *state;
    set_addresses(f, "a");
    for (int rest_ms = 1000; rest_ms < 30000; rest_ms *= 2) {
        take_next(f);
        zkc_rotation_note_connected(&f->line, f->now_ms);
        f->now_ms += 3000; /* there was nothing to ask */
        fail_with(f, ZKC_ROTATION_REFUSES_LOGIN);
        assert_int_equal(wait_for_next(f), rest_ms);
        f->now_ms += rest_ms;
    }
}

static void test_another_login_ends_the_rests(void **state)
{
    struct fixture *f = *state;
    set_addresses(f, "a");
    take_next(f);
    fail_with(f, ZKC_ROTATION_REFUSES_LOGIN);
    assert_int_equal(wait_for_next(f), 1000);
    zkc_rotation_reset_backoff(&f->line);
    int wait_ms;
    assert_non_null(zkc_rotation_next(&f->line, f->now_ms, &wait_ms));
}

/* Another server may be back in a moment, and know us. */
static void test_the_others_have_their_turns_while_one_rests(void **state)
{
    struct fixture *f = *state;
    set_addresses(f, "ab");
    char refusing = take_next(f);
    fail_with(f, ZKC_ROTATION_REFUSES_LOGIN);
    for (int i = 0; i < 3; i++) {
        assert_int_not_equal(take_next(f), refusing);
        fail_with(f, ECONNREFUSED);
    }
    f->now_ms += 1000;
    assert_int_equal(take_next(f), refusing);
}

static void test_address_that_timed_out_comes_after_learned_ones(void **state)
{
    struct fixture *f = *state;
    set_addresses(f, "aB");
    assert_int_equal(take_next(f), 'a');
    zkc_rotation_note_connected(&f->line, f->now_ms);
    f->now_ms += 1000;
    fail_with(f, ETIMEDOUT);
    assert_int_equal(take_next(f), 'B');
    fail_with(f, ECONNREFUSED);
    assert_int_equal(take_next(f), 'a');
}

static void test_alternatives_take_turns(void **state)
{
    struct fixture *f = *state;
    set_addresses(f, "a");
    assert_int_equal(take_next(f), 'a');
    assert_string_equal(zkc_rotation_find_alternative(&f->line, false, 1)->text, "a");
    assert_null(zkc_rotation_find_alternative(&f->line, true, 1));
    set_addresses(f, "abcD");
    assert_string_equal(zkc_rotation_find_alternative(&f->line, false, 1)->text, "c");
    assert_string_equal(zkc_rotation_find_alternative(&f->line, false, 2)->text, "b");
    assert_string_equal(zkc_rotation_find_alternative(&f->line, true, 2)->text, "D");
}

int main(void)
{
#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_who_refuses_our_login_is_seldom_asked),
        T(test_who_wants_a_login_is_seldom_asked),
        T(test_another_login_ends_the_rests),
        T(test_the_others_have_their_turns_while_one_rests),
        T(test_each_address_gets_its_turn),
        T(test_pauses_grow_and_end),
        T(test_short_connections_are_failures),
        T(test_new_addresses_go_first),
        T(test_a_slow_server_gets_more_time_each_round),
        T(test_given_addresses_come_before_learned_ones),
        T(test_address_that_timed_out_comes_after_learned_ones),
        T(test_alternatives_take_turns),
        T(test_it_says_what_is_wrong),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
