/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "common/buf.h"
#include "common/xalloc.h"
#include "server/net/auth_to_local.h"
#include "server/net/principal_name.h"

/* What ACLs call this principal, without its host and realm. */
static char *name_of(const char *rules, const char *principal)
{
    char *error = NULL;
    struct auth_to_local *l = auth_to_local_parse(rules, &error);
    if (!l) {
        fail_msg("%s: %s", rules, error);
    }
    struct buf name = BUF_EMPTY;
    principal_name_put(principal, "R", (struct principal_rules){ l, true, true }, &name);
    auth_to_local_free(l);
    return buf_take_str(&name);
}

/* But for small letters, which only Hadoop's rules have, Apache's KerberosName gives the same names; where the whole
 * principal stays, it fails. */
static void test_short_names(void **state)
{
    (void)state;
    static const struct {
        const char *rules;
        const char *principal;
        const char *name;
    } cases[] = {
        { "DEFAULT", "alice@R", "alice" },
        { "DEFAULT", "hbase/node@R", "hbase" },
        { "DEFAULT", "alice@OTHER", "alice@OTHER" },
        { "", "alice@R", "alice@R" },
        { "", "alice", "alice@R" },
        { "RULE:[1:$1](b.*) DEFAULT", "alice@R", "alice" },
        { "RULE:[1:$1](b.*)", "alice@R", "alice@R" },
        { "RULE:[1:$1]", "alice@OTHER", "alice" },
        { "RULE:[1:$1]", "hbase/node@R", "hbase/node@R" },
        { "RULE:[2:$1.$2]", "hbase/node@R", "hbase.node" },
        { "RULE:[2:$1;$2](^nn;.*$)s/^.*$/hdfs/\n  DEFAULT", "nn/node@R", "hdfs" },
        { "RULE:[2:$1@$0](nn@R)s/.*/hdfs/DEFAULT", "nn/node@R", "hdfs" },
        { "RULE:[2:$1@$0](nn@R)s/.*/hdfs/DEFAULT", "dn/node@R", "dn" },
        { "RULE:[1:$1@$0](.*@OTHER)s/@.*// DEFAULT", "bob@OTHER", "bob" },
        /* All of the text must match, and the first rule that does counts. */
        { "RULE:[1:$1](ali)s/a/b/ DEFAULT", "alice@R", "alice" },
        { "RULE:[1:$1](alice|ali)s/a/b/ DEFAULT", "alice@R", "blice" },
        { "RULE:[1:one] RULE:[1:two]", "alice@R", "one" },
        /* A name as only principals have them is none. */
        { "RULE:[1:$1@$0] DEFAULT", "alice@R", "alice@R" },
        { "RULE:[2:$1/$2] DEFAULT", "a/b@R", "a/b@R" },
        { "RULE:[1:$1]s/a/b/", "anna@R", "bnna" },
        { "RULE:[1:$1]s/a/b/g", "anna@R", "bnnb" },
        { "RULE:[1:$1]s/x*/-/g", "abc@R", "-a-b-c-" },
        { "RULE:[1:$1]s/(.)(.)/$2$1/", "abc@R", "bac" },
        { "RULE:[1:$1]s/(.)/$12/", "abc@R", "a2bc" },
        { "RULE:[1:$1]s/(x)?a/<$1>/", "abc@R", "<>bc" },
        { "RULE:[1:$1]s/a/\\$\\1/", "abc@R", "$1bc" },
        { "RULE:[1:$1]s/\\d+$//", "node17@R", "node" },
        { "RULE:[1:$1](ADMIN)s/ADMIN/Root/L", "ADMIN@R", "root" },
        { "RULE:[1:$1]/L", "Alice@R", "alice" },
        { "RULE:[1:$1]s/a/B/g/L DEFAULT", "Anna@R", "annb" },
        { "RULE:[3:$1$2$3] DEFAULT", "alice@R", "alice" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *name = name_of(cases[i].rules, cases[i].principal);
        if (strcmp(name, cases[i].name) != 0) {
            fail_msg("%s: %s becomes %s", cases[i].rules, cases[i].principal, name);
        }
        free(name);
    }
}

/* A short name keeps what is not to be removed. */
static void test_host_and_realm_stay(void **state)
{
    (void)state;
    static const char *const names[] = { "hdfs/node@OTHER", "hdfs@OTHER", "hdfs/node", "hdfs" };
    char *error = NULL;
    struct auth_to_local *l = auth_to_local_parse("RULE:[2:$1]s/nn/hdfs/", &error);
    for (int i = 0; i < 4; i++) {
        struct buf name = BUF_EMPTY;
        const struct principal_rules rules = { l, i & 1, i & 2 };
        principal_name_put("nn/node@OTHER", "R", rules, &name);
        char *text = buf_take_str(&name);
        assert_string_equal(text, names[i]);
        free(text);
    }
    auth_to_local_free(l);
}

static void test_mistakes(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        { "default", "rule 1: expected DEFAULT or RULE:[NUMBER:TEXT]" },
        { "DEFAULT RULE:[:$1]", "rule 2: expected DEFAULT or RULE:[NUMBER:TEXT]" },
        { "RULE:[1:$1", "rule 1: expected DEFAULT or RULE:[NUMBER:TEXT]" },
        { "RULE:[1:$2]",
          "rule 1: each $ in the brackets needs the number of a part behind it: $2" },
        { "RULE:[1:$]", "rule 1: each $ in the brackets needs the number of a part behind it: $" },
        { "RULE:[1:$1](a", "rule 1: expected )" },
        { "RULE:[1:$1](*a)", "rule 1: not a regular expression: *a: quantifier does not follow a "
                             "repeatable item" },
        { "RULE:[1:$1]s/a/b", "rule 1: expected s/PATTERN/REPLACEMENT/" },
        { "RULE:[1:$1]s/a/$1/", "rule 1: the replacement has a $ without the number of a group, or "
                                "ends in \\: $1" },
        { "RULE:[1:$1]s/a/b\\/",
          "rule 1: the replacement has a $ without the number of a group, or "
          "ends in \\: b\\" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *error = NULL;
        assert_null(auth_to_local_parse(cases[i][0], &error));
        assert_string_equal(error, cases[i][1]);
        free(error);
    }
}

/* Whoever has such a principal must not get the name that another rule would give him. */
static void test_what_takes_for_ever_is_no_name(void **state)
{
    (void)state;
    char *name = name_of("RULE:[1:$1](a*a*a*a*a*a*a*a*a*a*[bd])s/.*/nobody/ DEFAULT",
                         "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaac@R");
    assert_string_equal(name, "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaac@R");
    free(name);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_short_names),
        cmocka_unit_test(test_host_and_realm_stay),
        cmocka_unit_test(test_mistakes),
        cmocka_unit_test(test_what_takes_for_ever_is_no_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
