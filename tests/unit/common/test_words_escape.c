/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>

#include "common/utf8.h"
#include "common/words_escape.h"

static bool is_printable(int32_t c)
{
    return !utf8_is_control(c);
}

static void test_every_byte_of_a_character_that_is_not_kept_is_escaped(void **state)
{
    static const char text[] = "\xc3\xa4\0\xc2\x85\\\xe2\x82z\xff";
    struct buf out = BUF_EMPTY;
    (void)state;
    words_escape_unless(&out, NULL, 0, is_printable);
    words_escape_unless(&out, text, sizeof(text) - 1, is_printable);
    char *escaped = buf_take_str(&out);
    assert_string_equal(escaped, "\xc3\xa4\\x00\\xc2\\x85\\\\xe2\\x82z\\xff");
    free(escaped);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_byte_of_a_character_that_is_not_kept_is_escaped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
