/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#include "server/net/digest_response.h"

static void test_what_clients_say_and_what_they_do_not(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        bool is_sound;
    } cases[] = {
        /* Java, kazoo, libsasl2 */
        { "charset=utf-8,username=\"bob\",realm=\"zk-sasl-md5\",nonce=\"a/b+=\",nc=00000001,"
          "cnonce=\"y\",digest-uri=\"zookeeper/zk-sasl-md5\",maxbuf=65536,response=8d4b,qop=auth,"
          "authzid=\"bob\"",
          true },
        { "qop=auth,realm=\"zk-sasl-md5\",username=\"a\\\"b,c=\"", true },
        { "username=\"bob\", nc=00000001 , qop=auth", true },
        { "username=", true },
        { "", false },
        { "username", false },
        { "=x", false },
        { "username=\"a\",username=\"b\"", false },
        { "username=\"a\",nc=1,UserName=b", false },
        { "username=\"a\" username=\"b\"", false },
        { "username=\"a", false },
        { "username=\"a\\", false },
        { "username=a,", false },
        { "username=a=b", false },
        { ",username=a", false },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const char *text = cases[i].text;
        if (digest_response_is_sound((const uint8_t *)text, strlen(text)) != cases[i].is_sound) {
            fail_msg("%s", text);
        }
    }
}

static void test_no_more_than_there_can_be(void **state)
{
    (void)state;
    char text[5000];
    size_t len = 0;
    for (int i = 0; i < 33; i++) {
        assert_int_equal(digest_response_is_sound((uint8_t *)text, len), i > 0);
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%sn%d=", i ? "," : "", i);
    }
    assert_false(digest_response_is_sound((uint8_t *)text, len));
    memset(text, 'x', sizeof(text));
    text[1] = '=';
    assert_true(digest_response_is_sound((uint8_t *)text, 4096));
    assert_false(digest_response_is_sound((uint8_t *)text, 4097));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_clients_say_and_what_they_do_not),
        cmocka_unit_test(test_no_more_than_there_can_be),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
