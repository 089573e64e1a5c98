/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "fusefs/core/file/pass.h"

/* Of a file of 10 bytes that has changed since: who reads on at an offset after a story. */
enum { LEN = 10, SOON_MS = PASS_OPEN_MS / 2, LATE_MS = PASS_OPEN_MS * 2 };

static const struct {
    const char *story;
    struct pass pass;
    size_t offset;
    int64_t now_ms;
    bool goes_on;
    bool keeps_size;
} cases[] = {
    { "just opened", { 0 }, 0, SOON_MS, true, true },
    { "just opened, reads the end only", { 0 }, 7, SOON_MS, true, true },
    { "just opened, and told of the change", { .is_outdated = true }, 0, SOON_MS, false, false },
    { "opened and left alone", { 0 }, 0, LATE_MS, false, false },
    { "in the middle", { .has_read = true }, 4, LATE_MS, true, true },
    { "in the middle, soon after the open", { .has_read = true }, 4, SOON_MS, true, true },
    { "starts over", { .has_read = true }, 0, LATE_MS, false, false },
    { "starts over, soon after the open", { .has_read = true }, 0, SOON_MS, false, false },
    { "has all, and does not know it", { .has_read = true }, 10, LATE_MS, true, false },
    { "was told the end, and reads on",
      { .has_read = true, .is_over = true },
      10,
      LATE_MS,
      false,
      false },
    { "was told the end, and goes back",
      { .has_read = true, .is_over = true },
      4,
      LATE_MS,
      false,
      false },
};

static void test_a_pass_sees_one_version(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        print_message("%s\n", cases[i].story);
        const struct pass *p = &cases[i].pass;
        assert_int_equal(pass_goes_on(p, cases[i].offset, cases[i].now_ms), cases[i].goes_on);
        assert_int_equal(pass_keeps_size(p, cases[i].offset, LEN, cases[i].now_ms),
                         cases[i].keeps_size);
    }
}

static void test_reads_begin_and_end_a_pass(void **state)
{
    (void)state;
    struct pass p = { 0 };
    pass_note_read(&p, 0, LEN);
    assert_true(p.has_read);
    assert_false(p.is_over); /* he has all, but asks for more */
    pass_note_read(&p, LEN, LEN);
    assert_true(p.is_over);
    pass_note_read(&p, 0, LEN);
    assert_false(p.is_over);
    pass_note_read(&p, 0, 0);
    assert_true(p.is_over); /* there was nothing */
}

static void test_only_the_first_end_is_repeated(void **state)
{
    (void)state;
    struct pass p = { .has_read = true, .to = LEN };
    assert_false(pass_repeats_end(&p, LEN));
    pass_note_read(&p, LEN, LEN);
    assert_true(pass_repeats_end(&p, LEN));
    assert_false(pass_repeats_end(&p, LEN - 1));
    assert_false(pass_repeats_end(&p, LEN + 1));
    struct pass ended = p;
    pass_end(&ended);
    assert_false(pass_repeats_end(&ended, LEN));
    pass_note_read(&p, LEN, LEN);
    assert_false(pass_repeats_end(&p, LEN));
}

static void test_end_of_an_empty_file_is_not_repeated(void **state)
{
    (void)state;
    struct pass p = { 0 };
    pass_note_read(&p, 0, 0);
    assert_false(pass_repeats_end(&p, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_pass_sees_one_version),
        cmocka_unit_test(test_reads_begin_and_end_a_pass),
        cmocka_unit_test(test_only_the_first_end_is_repeated),
        cmocka_unit_test(test_end_of_an_empty_file_is_not_repeated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
