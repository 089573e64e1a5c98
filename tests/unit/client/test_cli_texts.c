/* SPDX-License-Identifier: Apache-2.0 */
/* Texts that zkcli reads and writes: ACLs, dates; and its list of watches. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/proto/acl_reader.h"
#include "cli/acl_argument.h"
#include "cli/advice.h"
#include "cli/print.h"
#include "cli/watch_list.h"

static void test_acl_entries(void **state)
{
    (void)state;
    struct ACL_vector acl;
    char perms[6];
    assert_null(acl_argument_parse("world:anyone:r,digest:u:x:cdrwa,ip:fe80::1:", &acl));
    assert_int_equal(acl.count, 3);
    assert_string_equal(acl.data[0].id.scheme, "world");
    assert_string_equal(acl.data[0].id.id, "anyone");
    assert_string_equal(acl_perms_format(acl.data[0].perms, perms), "r");
    assert_string_equal(acl.data[1].id.id, "u:x");
    assert_string_equal(acl_perms_format(acl.data[1].perms, perms), "cdrwa");
    assert_string_equal(acl.data[2].id.id, "fe80::1");
    assert_int_equal(acl.data[2].perms, 0);
    deallocate_ACL_vector(&acl);
    assert_null(acl_argument_parse("x509:CN=a,O=b:r, world:anyone:r\r", &acl));
    assert_int_equal(acl.count, 2);
    assert_string_equal(acl.data[0].id.id, "CN=a,O=b");
    assert_string_equal(acl.data[1].id.scheme, "world");
    deallocate_ACL_vector(&acl);
}

static void test_no_part_of_a_wrong_acl_is_taken(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        { "", "expected scheme:id:perms, but there is no entry" },
        { "world:anyone", "world:anyone does not have the form scheme:id:perm" },
        { "world:anyone:r,b", "b does not have the form scheme:id:perm" },
        { "sasl:a,b:r", "sasl:...: a sasl id is one name, without quotes or surrounding spaces" },
        { "world:anyone:rx", "Unknown perm type: x" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct ACL_vector acl;
        char *fault = acl_argument_parse(cases[i][0], &acl);
        assert_non_null(fault);
        assert_string_equal(fault, cases[i][1]);
        free(fault);
    }
}

static void test_watches_come_and_go(void **state)
{
    (void)state;
    struct watch_list list = { NULL, 0 };
    watch_list_add(&list, "/a", WATCH_DATA);
    watch_list_add(&list, "/a", WATCH_CHILDREN);
    watch_list_add(&list, "/b", WATCH_RECURSIVE);
    assert_int_equal(watch_list_kinds(&list, "/a"), WATCH_DATA | WATCH_CHILDREN);
    assert_int_equal(watch_list_remove(&list, "/a", WATCH_DATA | WATCH_PERSISTENT), WATCH_DATA);
    assert_int_equal(watch_list_remove(&list, "/a", WATCH_DATA), 0);
    assert_int_equal(watch_list_remove(&list, "/a", ~0U), WATCH_CHILDREN);
    assert_int_equal(list.count, 1);
    assert_true(watch_list_covers(&list, "/b", false));
    assert_true(watch_list_covers(&list, "/b/c", false));
    assert_false(watch_list_covers(&list, "/bc", false));
    assert_false(watch_list_covers(&list, "/b", true));
    watch_list_add(&list, "/", WATCH_RECURSIVE);
    assert_true(watch_list_covers(&list, "/bc", false));
    watch_list_clear(&list);
    assert_int_equal(list.count, 0);
}

/* Where zkCli's words say enough there is none. */
static void test_advice_fits_the_command(void **state)
{
    (void)state;
    assert_non_null(strstr(advice_find(ZUNIMPLEMENTED, "create"), "extendedTypesEnabled=true"));
    assert_non_null(strstr(advice_find(ZUNIMPLEMENTED, "whoami"), "too old"));
    assert_non_null(strstr(advice_find(ZNONODE, "create"), "parent"));
    assert_null(advice_find(ZNONODE, "get"));
    assert_null(advice_find(ZNODEEXISTS, "create"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_acl_entries),
        cmocka_unit_test(test_no_part_of_a_wrong_acl_is_taken),
        cmocka_unit_test(test_watches_come_and_go),
        cmocka_unit_test(test_advice_fits_the_command),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
