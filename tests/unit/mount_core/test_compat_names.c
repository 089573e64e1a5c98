/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "fusefs/core/compat/names.h"

static void test_names_of_editors_and_tools(void **state)
{
    (void)state;
    static const char *const scratch[] = {
        ".app.conf.swp", ".app.conf.swo", ".app.conf.swpx", "4913",        "app.conf~",
        ".#app.conf",    "#app.conf#",    "app.conf.tmp",   "config.lock", ".goutputstream-4K2",
    };
    static const char *const plain[] = { "app.conf", ".app.conf", "app.conf.lock", "4914", "swp",
                                         "~x",       "#x",        ".profile",      "tmp",  "off" };
    for (size_t i = 0; i < sizeof(scratch) / sizeof(scratch[0]); i++) {
        assert_true(names_match(SCRATCH_PATTERNS, scratch[i], false));
    }
    for (size_t i = 0; i < sizeof(plain) / sizeof(plain[0]); i++) {
        assert_false(names_match(SCRATCH_PATTERNS, plain[i], true));
    }
}

static void test_random_names_only_as_mkstemp_makes_them(void **state)
{
    (void)state;
    static const char *const names[] = { "sedary12", ".app.conf.Xy12ab", "XXab12CD" };
    assert_false(names_match(SCRATCH_PATTERNS, names[0], true));
    for (size_t i = 1; i < 3; i++) {
        assert_true(names_match(SCRATCH_PATTERNS, names[i], true));
        assert_false(names_match(SCRATCH_PATTERNS, names[i], false));
    }
    assert_false(names_match(SCRATCH_PATTERNS, "sedentary", false));
}

static void test_who_goes_on_with_them(void **state)
{
    (void)state;
    static const char *const own[] = { "app.conf~", ".goutputstream-4K2", "config.lock" };
    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++) {
        assert_true(names_is_private_to_creator(own[i]));
    }
    assert_false(names_is_private_to_creator("app.conf.tmp"));
}

static void test_own_list_and_off(void **state)
{
    (void)state;
    assert_true(names_match("a*:*.new", "x.new", false));
    assert_true(names_match("a*:*.new", "ab", false));
    assert_false(names_match("a*:*.new", "x~", false));
    assert_false(names_match("off", "off", true));
    assert_false(names_match("off", "x~", true));
    assert_false(names_match("::", "x~", true));
}

static void test_whose_scratch_file_it_is(void **state)
{
    (void)state;
    static const char *const names[][2] = {
        { "app.conf~", "app.conf" },
        { "#app.conf#", "app.conf" },
        { ".#app.conf", "app.conf" },
        { ".app.conf.swp", "app.conf" },
        { ".app.conf.Xy12ab", "app.conf" },
        { "app.conf.tmp", "app.conf" },
        { "app.conf.~12~", "app.conf" },
        { ".app.conf.un~", "app.conf" },
        { "config.lock", "config" },
        { "4913", NULL },
        { "sedXy12ab", NULL },
        { "~", NULL },
        { ".tmp", NULL },
    };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        char *origin = names_origin(names[i][0], 0);
        assert_true(names[i][1] ? origin && strcmp(origin, names[i][1]) == 0 : !origin);
        free(origin);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_of_editors_and_tools),
        cmocka_unit_test(test_random_names_only_as_mkstemp_makes_them),
        cmocka_unit_test(test_who_goes_on_with_them),
        cmocka_unit_test(test_own_list_and_off),
        cmocka_unit_test(test_whose_scratch_file_it_is),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
