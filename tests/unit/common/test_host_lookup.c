/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "common/host_lookup.h"
#include "common/xalloc.h"

/* In the place of libc's: the name `both` has two addresses of each kind, mixed. */
static const char *const addresses[] = { "fd00::1", "10.0.0.1", "fd00::2", "10.0.0.2" };

int getaddrinfo(const char *restrict host, const char *restrict service,
                const struct addrinfo *restrict hints, struct addrinfo **restrict out)
{
    assert_int_equal(hints->ai_socktype, SOCK_STREAM);
    assert_string_equal(service, "2181");
    if (strcmp(host, "both") != 0) {
        return EAI_NONAME;
    }
    struct addrinfo **end = out;
    for (size_t i = 0; i < sizeof(addresses) / sizeof(addresses[0]); i++) {
        struct addrinfo *a = xcalloc(1, sizeof(*a));
        a->ai_family = strchr(addresses[i], ':') ? AF_INET6 : AF_INET;
        a->ai_canonname = (char *)addresses[i];
        *end = a;
        end = &a->ai_next;
    }
    return 0;
}

/* Looks it up and frees what is found. */
static int look_up(const char *host, const char **texts, size_t *count)
{
    struct addrinfo *found = NULL;
    int status = host_look_up(host, 2181, 0, &found);
    *count = 0;
    while (found) {
        struct addrinfo *next = found->ai_next;
        texts[(*count)++] = found->ai_canonname;
        free(found);
        found = next;
    }
    return status;
}

static void test_ipv4_comes_first(void **state)
{
    (void)state;
    static const char *const expected[] = { "10.0.0.1", "10.0.0.2", "fd00::1", "fd00::2" };
    const char *texts[4];
    size_t count;
    assert_int_equal(look_up("both", texts, &count), 0);
    assert_int_equal(count, 4);
    for (size_t i = 0; i < count; i++) {
        assert_string_equal(texts[i], expected[i]);
    }
}

static void test_brackets_are_no_part_of_a_host(void **state)
{
    (void)state;
    const char *texts[4];
    size_t count;
    assert_int_equal(look_up("[both]", texts, &count), 0);
    assert_int_equal(look_up("[both", texts, &count), EAI_NONAME);
    assert_int_equal(look_up("[]", texts, &count), EAI_NONAME);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ipv4_comes_first),
        cmocka_unit_test(test_brackets_are_no_part_of_a_host),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
