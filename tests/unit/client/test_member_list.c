/* SPDX-License-Identifier: Apache-2.0 */
#include "client/member_list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/buf.h"

static void expect(const char *text, struct member_list_rules rules, const char *want)
{
    char *list = member_list_parse(text, strlen(text), &rules);
    assert_string_equal(list, want);
    free(list);
}

static const struct member_list_rules plain = { .port = NULL };

static void test_client_address_or_else_the_quorum_host(void **state)
{
    (void)state;
    expect("server.1=zk1:2888:3888:participant;0.0.0.0:2181\n"
           "server.2=zk2:2888:3888:observer;client2:2182\n"
           "server.3=zk3:2888:3888|other:2888:3888;2183\n"
           "server.4=[fd00::4]:2888:3888:participant;[0:0:0:0:0:0:0:0]:2184\n"
           "server.5=zk5:2888:3888:participant;[fd00::5]:2185\n"
           "group.1=1:2:3\nweight.1=1\nversion=100000003",
           plain, "zk1:2181,client2:2182,zk3:2183,fd00::4:2184,fd00::5:2185");
}

static void test_unusable_lines_are_skipped(void **state)
{
    (void)state;
    expect("", plain, "");
    expect("server.1=zk1:2888:3888:participant\nserver.2=0.0.0.0:2888:3888;2181\n"
           "server.3=zk3:2888:3888;\nserver.4=zk4:2888:3888;a,b:2181\nserver.5=zk5:1:2;h:1/x\n"
           "server.6=zk6:2888:3888;99999\nserver.7=[:1:2;[\nserver.8\nserver.9=zk9:1:2;9",
           plain, "zk9:9");
}

static void test_loopback_only_for_a_local_ensemble(void **state)
{
    (void)state;
    const char *text = "server.1=127.0.0.1:1:2;3\nserver.2=zk2:1:2;localhost:4\n"
                       "server.3=[::1]:1:2;5\nserver.4=localhost4:1:2;6";
    expect(text, plain, "localhost4:6");
    expect(text, (struct member_list_rules){ .is_local = true },
           "127.0.0.1:3,localhost:4,::1:5,localhost4:6");
}

static void test_port_is_replaced(void **state)
{
    (void)state;
    expect("server.1=zk1:1:2;2181", (struct member_list_rules){ .port = "2281" }, "zk1:2281");
}

static void test_tls_port_is_used_with_tls_only(void **state)
{
    (void)state;
    const char *text = "server.1=zk1:1:2:participant;0.0.0.0:2181;0.0.0.0:2281\n"
                       "server.2=zk2:1:2;2182;tls2:2282\nserver.3=zk3:1:2;;2283\n"
                       "server.4=zk4:1:2;2184;\nserver.5=zk5:1:2;2185;[fd00::5]:2285";
    expect(text, plain, "zk1:2181,zk2:2182,zk4:2184,zk5:2185");
    expect(text, (struct member_list_rules){ .port = "9" },
           "zk1:2281,tls2:2282,zk3:2283,zk4:9,fd00::5:2285");
}

static void test_length_is_limited(void **state)
{
    (void)state;
    struct buf text = BUF_EMPTY;
    for (int i = 0; i < 2 * MEMBER_LIST_MAX; i++) {
        buf_append_str(&text, "server.1=h:1:2;3\n");
    }
    char *list = member_list_parse((const char *)text.data, text.len, &plain);
    assert_int_equal(strlen(list), MEMBER_LIST_MAX * strlen("h:3,") - 1);
    free(list);
    buf_fini(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_client_address_or_else_the_quorum_host),
        cmocka_unit_test(test_unusable_lines_are_skipped),
        cmocka_unit_test(test_loopback_only_for_a_local_ensemble),
        cmocka_unit_test(test_port_is_replaced),
        cmocka_unit_test(test_tls_port_is_used_with_tls_only),
        cmocka_unit_test(test_length_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
