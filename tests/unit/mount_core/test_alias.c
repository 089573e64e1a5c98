/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "fusefs/core/base/alias.h"
#include "fusefs/core/base/name.h"

static void test_only_long_names_have_an_alias(void **state)
{
    (void)state;
    char name[NAME_BYTES_MAX + 2] = { 0 };
    char alias[ALIAS_SIZE];
    memset(name, 'a', NAME_BYTES_MAX);
    assert_ptr_equal(alias_show(name, NAME_BYTES_MAX, alias), name);
    assert_int_equal(alias_prefix_len(name), 0);

    name[NAME_BYTES_MAX] = 'a';
    assert_ptr_equal(alias_show(name, NAME_BYTES_MAX, alias), alias);
    assert_int_equal(alias_prefix_len(alias), 220);
    assert_int_equal(name_check(alias), EINVAL);
    /* Scripts store aliases, so every release has to compute the same. */
    assert_string_equal(alias + 223, "b19ff0bda8ceddf589a4f57a11c40825");

    char *path = xasprintf("p/%s/f", name);
    char *expected = xasprintf("p/%s/f", alias);
    char *shown = alias_show_path(path, NAME_BYTES_MAX);
    assert_string_equal(shown, expected);
    free(path);
    free(expected);
    free(shown);
}

static void test_prefix_ends_between_characters(void **state)
{
    (void)state;
    char name[1501] = { 0 };
    char alias[ALIAS_SIZE];
    for (size_t i = 0; i < 1500; i++) {
        name[i] = "\xe6\x97\xa5"[i % 3];
    }
    assert_int_equal(alias_prefix_len(alias_show(name, NAME_BYTES_MAX, alias)), 219);
    assert_int_equal(name_check(alias), EINVAL); /* not EILSEQ */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_long_names_have_an_alias),
        cmocka_unit_test(test_prefix_ends_between_characters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
