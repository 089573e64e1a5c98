/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/text_file.h"

#define MARK "\xef\xbb\xbf"
#define READ(literal) read_back(literal, sizeof(literal) - 1)

static char text[12];

static ssize_t read_back(const char *content, size_t len)
{
    char path[] = "/tmp/zkfs-text-XXXXXX";
    int fd = mkstemp(path);
    assert_int_equal(write(fd, content, len), len);
    close(fd);
    memset(text, '?', sizeof(text));
    ssize_t result = text_file_read(path, text, sizeof(text));
    unlink(path);
    return result;
}

static void test_only_a_leading_byte_order_mark_is_dropped(void **state)
{
    (void)state;
    assert_int_equal(READ(MARK "x\r\n" MARK), 6);
    assert_string_equal(text, "x\r\n" MARK);
    assert_int_equal(READ(MARK), 0);
    assert_string_equal(text, "");
    assert_int_equal(READ(""), 0);
    assert_int_equal(READ("p\xe4"), 2);
    assert_string_equal(text, "p\xe4");
}

static void test_utf16_is_refused_with_its_cause(void **state)
{
    (void)state;
    assert_int_equal(READ("\xff\xfex\0"), -EILSEQ);
    assert_int_equal(READ("\0x"), -EILSEQ);
    assert_non_null(strstr(text_file_error(-EILSEQ), "UTF-16; save it as UTF-8"));
}

static void test_a_file_is_never_cut_short(void **state)
{
    (void)state;
    assert_int_equal(READ("12345678901"), 11);
    assert_int_equal(READ("123456789012"), -EFBIG);
    assert_int_equal(text_file_read("/", text, sizeof(text)), -EISDIR);
    assert_string_equal(text_file_error(text_file_read("", text, sizeof(text))), strerror(ENOENT));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_leading_byte_order_mark_is_dropped),
        cmocka_unit_test(test_utf16_is_refused_with_its_cause),
        cmocka_unit_test(test_a_file_is_never_cut_short),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
