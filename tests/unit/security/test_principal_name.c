/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "server/net/principal_name.h"

/* Apache's server gives the same names to honest clients. */
static void test_names(void **state)
{
    (void)state;
    static const struct {
        const char *principal;
        const char *names[4]; /* as it is, without the host, without the realm, without both */
    } cases[] = {
        { "hbase/node@R", { "hbase/node@R", "hbase@R", "hbase/node", "hbase" } },
        { "alice@R", { "alice@R", "alice@R", "alice", "alice" } },
        /* Of the default realm, which libsasl2 takes away. */
        { "alice", { "alice@R", "alice@R", "alice", "alice" } },
        { "hbase/node", { "hbase/node@R", "hbase@R", "hbase/node", "hbase" } },
        /* Nobody from elsewhere has the name of one of ours. */
        { "alice@OTHER", { "alice@OTHER", "alice@OTHER", "alice@OTHER", "alice@OTHER" } },
        { "a/b/c@R", { "a/b/c@R", "a/b/c@R", "a/b/c@R", "a/b/c@R" } },
        { "alice\\@R@OTHER",
          { "alice\\@R@OTHER", "alice\\@R@OTHER", "alice\\@R@OTHER", "alice\\@R@OTHER" } },
        { "alice\\/x@R", { "alice\\/x@R", "alice\\/x@R", "alice\\/x@R", "alice\\/x@R" } },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (int rules = 0; rules < 4; rules++) {
            struct buf name = BUF_EMPTY;
            const struct principal_rules r = { NULL, rules & 1, rules & 2 };
            principal_name_put(cases[i].principal, "R", r, &name);
            char *text = buf_take_str(&name);
            assert_string_equal(text, cases[i].names[rules]);
            free(text);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_names) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
