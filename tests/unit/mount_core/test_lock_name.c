/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "fusefs/core/base/lock_name.h"

/* Names as the clients made them (kazoo 2.8, Curator 5.4). */
static void test_parse(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        bool is_entry;
        enum lock_form form;
        enum lock_mode mode;
        int32_t number;
        const char *guid;
    } cases[] = {
        { "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1__lock__0000000007", true, LOCK_FORM_KAZOO,
          LOCK_EXCLUSIVE, 7, "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1" },
        { "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1__rlock__2147483647", true, LOCK_FORM_KAZOO, LOCK_SHARED,
          2147483647, "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1" },
        { "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1__lock__-000000001", true, LOCK_FORM_KAZOO,
          LOCK_EXCLUSIVE, -1, "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1" },
        { "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1__lock__-2147483648", true, LOCK_FORM_KAZOO,
          LOCK_EXCLUSIVE, INT32_MIN, "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1" },
        { "_c_0a4c5d69-5f2c-4c1c-ae0e-0d9c1b8d34c2-lock-0000000003", true, LOCK_FORM_MUTEX,
          LOCK_EXCLUSIVE, 3, "0a4c5d695f2c4c1cae0e0d9c1b8d34c2" },
        { "_c_0a4c5d69-5f2c-4c1c-ae0e-0d9c1b8d34c2-__READ__0000000003", true, LOCK_FORM_READ_WRITE,
          LOCK_SHARED, 3, "0a4c5d695f2c4c1cae0e0d9c1b8d34c2" },
        { "_c_0a4c5d69-5f2c-4c1c-ae0e-0d9c1b8d34c2-__WRIT__0000000003", true, LOCK_FORM_READ_WRITE,
          LOCK_EXCLUSIVE, 3, "0a4c5d695f2c4c1cae0e0d9c1b8d34c2" },
        { "", false, 0, 0, 0, NULL },
        { "lock-0000000003", false, 0, 0, 0, NULL },
        { "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1__lock__", false, 0, 0, 0, NULL },
        { "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1__lock__000000007", false, 0, 0, 0, NULL },
        { "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1__lock__00000000x7", false, 0, 0, 0, NULL },
        { "9fb1d2ee61c84b90a8d8b2ea4f9ff3b1__lock__9999999999", false, 0, 0, 0, NULL },
        { "9fb1d2ee61c84b90a8d8b2ea4f9ff3bX__lock__0000000007", false, 0, 0, 0, NULL },
        { "9fb1d2ee__lock__0000000007", false, 0, 0, 0, NULL },
        { "_c_0a4c5d69-5f2c-4c1c-ae0e-0d9c1b8d34c2-lock-", false, 0, 0, 0, NULL },
        { "_c_0a4c5d6995f2c-4c1c-ae0e-0d9c1b8d34c2-lock-0000000003", false, 0, 0, 0, NULL },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct lock_entry entry;
        assert_int_equal(lock_name_parse(cases[i].name, &entry), cases[i].is_entry);
        assert_int_equal(lock_name_is_hidden(cases[i].name), cases[i].is_entry);
        if (cases[i].is_entry) {
            assert_int_equal(entry.form, cases[i].form);
            assert_int_equal(entry.mode, cases[i].mode);
            assert_int_equal(entry.number, cases[i].number);
            assert_string_equal(entry.guid, cases[i].guid);
        }
    }
}

static void test_printed_names_are_parsed(void **state)
{
    (void)state;
    static const uint8_t bytes[16] = {
        0x3f, 0xa9, 0x00, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13
    };
    char guid[LOCK_GUID_SIZE];
    lock_name_guid(bytes, guid);
    assert_string_equal(guid, "dfa9000102030405060708090a0b0c0d");
    lock_name_next_guid(guid);
    assert_string_equal(guid, "dfa9000102030405060708090a0b0c0e");
    memset(guid + 24, 'f', 8);
    lock_name_next_guid(guid);
    assert_string_equal(guid, "dfa90001020304050607080900000000");
    for (enum lock_form form = 0; form < LOCK_FORM_COUNT; form++) {
        for (enum lock_mode mode = LOCK_SHARED; mode <= LOCK_EXCLUSIVE; mode++) {
            struct lock_entry in = { form, mode, 42, "" };
            struct lock_entry out;
            char name[LOCK_NAME_SIZE];
            if (!lock_name_has_form(mode, form)) {
                assert_true(form == LOCK_FORM_MUTEX && mode == LOCK_SHARED);
                continue;
            }
            strcpy(in.guid, guid);
            lock_name_print(&in, name);
            assert_true(lock_name_parse(name, &out));
            assert_int_equal(out.form, form);
            assert_int_equal(out.mode, mode);
            assert_int_equal(out.number, 42);
            assert_string_equal(out.guid, guid);
        }
    }
}

static void test_queue_of_a_file(void **state)
{
    (void)state;
    char *deep = lock_name_queue("/app/config");
    char *top = lock_name_queue("/config");
    assert_string_equal(deep, "/app/.zklock.config");
    assert_string_equal(top, "/.zklock.config");
    assert_true(lock_name_is_hidden(".zklock.config"));
    assert_false(lock_name_is_hidden(".zklock"));
    free(deep);
    free(top);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_parse),
        cmocka_unit_test(test_printed_names_are_parsed),
        cmocka_unit_test(test_queue_of_a_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
