/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "server/admin/http_origin.h"

static void test_pages_of_other_sites(void **state)
{
    (void)state;
    static const struct {
        struct http_origin site;
        bool is_foreign;
    } cases[] = {
        { { .host = "zk1:8080" }, false }, /* curl */
        { { .host = "zk1:8080", .origin = "http://zk1:8080" }, false },
        { { .host = "zk1:8080", .origin = "http://ZK1:8080" }, false },
        { { .host = "zk1:8080", .origin = "http://evil.example" }, true },
        { { .host = "zk1:8080", .origin = "http://zk1:9090" }, true },
        { { .host = "zk1:8080", .origin = "null" }, true },
        /* behind a proxy that calls the server by its address */
        { { .host = "10.0.0.1:8080", .forwarded = "zk.example", .origin = "https://zk.example" },
          false },
        { { .host = "10.0.0.1:8080", .fetch = "same-origin", .origin = "https://zk.example" },
          false },
        { { .host = "10.0.0.1:8080", .origin = "https://zk.example" }, true },
        { { .host = "zk1:8080", .fetch = "cross-site", .origin = "http://zk1:8080" }, true },
        { { .host = "zk1:8080", .fetch = "same-site" }, true },
        { { .host = "zk1:8080", .fetch = "none" }, false }, /* typed */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(http_origin_is_foreign(&cases[i].site), cases[i].is_foreign);
    }
}

static void test_names_that_have_to_be_known(void **state)
{
    (void)state;
    static const struct {
        const char *host;
        size_t len; /* of the name; 0: none has to be known */
    } cases[] = {
        { "127.0.0.1:8080", 0 },
        { "[::1]:8080", 0 },
        { "localhost:8080", 0 },
        { "LOCALHOST", 0 },
        { "zk1", 3 },
        { "zk1.example:8080", 11 },
        { "1.evil.example", 14 },
        { "localhost.evil.example", 22 },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct http_origin browser = { .host = cases[i].host, .language = "en" };
        struct http_origin other = { .host = cases[i].host };
        size_t len = 0;
        const char *name = http_origin_claimed_name(&browser, &len);
        assert_ptr_equal(name, cases[i].len > 0 ? cases[i].host : NULL);
        assert_int_equal(name ? len : 0, cases[i].len);
        assert_null(http_origin_claimed_name(&other, &len));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pages_of_other_sites),
        cmocka_unit_test(test_names_that_have_to_be_known),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
