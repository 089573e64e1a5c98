/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "server/tree/x500_name.h"

/* What OpenJDK 17's X500Principal takes and what it refuses. */
static void test_as_java(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        bool is_valid;
    } cases[] = {
        { "CN=a", true },
        { "", true },
        { "CN=a,O=b", true },
        { "CN=a;O=b", true },
        { "CN=a+OU=b,C=DE", true },
        { "CN=", true },
        { "CN=,O=b", true },
        { "cn = a , o = b", true },
        { "CN=a,", false },
        { ",CN=a", false },
        { "CN", false },
        { "=a", false },
        { "a", false },
        { "a:b", false },
        { "XX=a", false },
        { "1.2.3=a", true },
        { "1.2.3=#0401ff", true },
        { "OID.1.2.840.113549.1.9.1=x@y", true },
        { "1.2.840.113549.1.9.1=#160378407a", true },
        { "1=a", false },
        { "3.1=a", false },
        { "1.02=a", true },
        { "CN=a\\,b", true },
        { "CN=a\\b", false },
        { "CN=a\\4a", true },
        { "CN=a\\qb", false },
        { "CN=\"a,b\"", true },
        { "CN=\"a", false },
        { "CN=\"a\"b", false },
        { "CN=\"a\" ,O=b", true },
        { "CN=a\"b", false },
        { "CN=a<b", false },
        { "CN=a=b", true },
        { "CN=#", false },
        { "CN=#0", false },
        { "CN=#1603414243", true },
        { "CN=a#b", true },
        { "CN=a\\ ", true },
        { "CN=a\\#b", true },
        { "EMAILADDRESS=a@b", true },
        { "DNQ=1", true },
        { "T=x,IP=1", true },
        { "CN=a++OU=b", false },
        { "CN=a,,O=b", false },
        { "CN=\\C3\\A9", true },
        { "STREET=a,S=b,GENERATION=c", true },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        if (x500_name_is_valid(slice_of_str(cases[i].name)) != cases[i].is_valid) {
            fail_msg("%s", cases[i].name);
        }
    }
    assert_false(x500_name_is_valid((struct slice){ NULL, -1 }));
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_as_java) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
