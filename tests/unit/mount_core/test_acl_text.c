/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/proto/acl_reader.h"
#include "common/buf.h"
#include "client/base/acl_text.h"
#include "tests/lib/alloc_fault.h"

static void test_text_comes_back(void **state)
{
    (void)state;
    const struct {
        const char *given;
        const char *want; /* NULL: refused */
    } cases[] = {
        { "world:anyone:cdrwa", "world:anyone:cdrwa\n" },
        { "world:anyone:r\n", "world:anyone:r\n" },
        { "world:anyone:awrdc\nauth::r", "world:anyone:cdrwa\nauth::r\n" },
        { "\n\nip:10.0.0.0/8:rw\n\n", "ip:10.0.0.0/8:rw\n" },
        { "digest:bob:uFbV+/uFbV+/uFbV+/uFbV==:cd", "digest:bob:uFbV+/uFbV+/uFbV+/uFbV==:cd\n" },
        { "digest:bob:no-hash:r", "digest.escaped:bob%3Ano%2Dhash:r\n" },
        { "ip:::1:r", "ip:::1:r\n" },
        { "auth:bob:secret:rw", "auth::rw\n" },
        { "x509:CN=a,O=b:r", "x509:CN=a,O=b:r\n" },
        { "world:anyone:", "world:anyone:\n" },
        { "sasl:alice:cdrwa,world:anyone:r", "sasl:alice:cdrwa\nworld:anyone:r\n" },
        { "ip:::1:r, auth::a,", "ip:::1:r\nauth::a\n" },
        { "x509:CN=a:r, O=b:r,x509:CN=c,O=d:w", "x509:CN=a:r, O=b:r\nx509:CN=c,O=d:w\n" },
        { "x509:CN=a:r\\,world:anyone:r", "x509:CN=a:r\\,world:anyone:r\n" },
        { "digest:Doe, J:x:r", "digest:Doe, J:x:r\n" },
        { "\xef\xbb\xbf# a:b:c,d\r\n sasl:a:r \r\n\tsasl:b:w\rsasl:c:a",
          "sasl:a:r\nsasl:b:w\nsasl:c:a\n" },
        { "", NULL },
        { "\n", NULL },
        { "world:anyone", NULL },
        { "world", NULL },
        { ":anyone:r", NULL },
        { "world:anyone:rx", NULL },
        { "world:anyone:r\nworld", NULL },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct ACL_vector acl;
        int err = acl_parse(cases[i].given, strlen(cases[i].given), &acl);
        if (!cases[i].want) {
            assert_int_not_equal(err, 0);
            continue;
        }
        assert_int_equal(err, 0);
        struct buf text = BUF_EMPTY;
        acl_print(&acl, &text);
        char *shown = buf_take_str(&text);
        assert_string_equal(shown, cases[i].want);
        free(shown);
        acl_free(&acl);
    }
}

static void test_faults_have_line_and_cause(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        int line;
        enum acl_fault fault;
    } cases[] = {
        { "# nothing", 1, ACL_FAULT_EMPTY },
        { "auth::r\r\n\r\nworld:anyone\r\n", 3, ACL_FAULT_FORM },
        { "\"world:anyone:r\"", 1, ACL_FAULT_FORM },
        { "auth::r\nsasl:alice:rx,world:anyone:r", 2, ACL_FAULT_PERMS },
        { "sasl:alice:r # since May", 1, ACL_FAULT_PERMS },
        { "sasl:alice:cdrwa;world:anyone:r", 1, ACL_FAULT_SEPARATOR },
        { "sasl:alice:cdrwa sasl:bob:r", 1, ACL_FAULT_SEPARATOR },
        { "sasl:alice,world:anyone:r", 1, ACL_FAULT_SEPARATOR },
        { "auth::r\ndigest:bob:secret:r", 2, ACL_FAULT_PASSWORD },
        { "sasl:bob:secret:r", 1, ACL_FAULT_PASSWORD },
        { "sasl:alice,bob:r", 1, ACL_FAULT_SASL_NAME },
        { "sasl: alice:r", 1, ACL_FAULT_SASL_NAME },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        int line;
        const char *fault = acl_find_fault(cases[i].text, strlen(cases[i].text), &line);
        assert_ptr_equal(fault, acl_fault_text(cases[i].fault));
        assert_int_equal(line, cases[i].line);
    }
}

static void test_null_byte_is_refused(void **state)
{
    (void)state;
    struct ACL_vector acl;
    assert_int_not_equal(acl_parse("world:anyone:r\0", 15, &acl), 0);
    int line;
    assert_ptr_equal(acl_find_fault("\xff\xfew", 4, &line), acl_fault_text(ACL_FAULT_ENCODING));
}

static void test_copies_are_equal(void **state)
{
    (void)state;
    struct ACL_vector a;
    struct ACL_vector copy;
    struct buf text = BUF_EMPTY;
    const char two[] = "digest:bob:x:r\nworld:anyone:w\n";
    assert_int_equal(acl_parse(two, strlen(two), &a), 0);
    assert_int_equal(acl_copy(&a, &copy), 0);
    acl_free(&a);
    assert_int_equal(acl_print(&copy, &text), 0);
    assert_int_equal(text.len, strlen(two));
    assert_memory_equal(text.data, two, text.len);
    acl_free(&copy);
    buf_fini(&text);
}

static void test_each_allocation_may_fail(void **state)
{
    (void)state;
    struct ACL_vector acl;
    struct ACL_vector copy;
    const char two[] = "digest:bob:x:r\nworld:anyone:w\n";
    int64_t nth = 1;
    for (int err = -ENOMEM; err; nth++) {
        alloc_fault_set(nth);
        err = acl_parse(two, strlen(two), &acl);
        assert_int_equal(err, alloc_fault_left() > 0 ? 0 : -ENOMEM);
    }
    assert_int_equal(nth, 8); /* six of them */
    for (int err = -ENOMEM; err; nth++) {
        alloc_fault_set(nth - 7);
        err = acl_copy(&acl, &copy);
        assert_int_equal(err, alloc_fault_left() > 0 ? 0 : -ENOMEM);
    }
    struct buf text = BUF_EMPTY;
    alloc_fault_set(1);
    assert_int_equal(acl_print(&copy, &text), -ENOMEM);
    assert_int_equal(acl_print(&copy, &text), 0);
    assert_int_equal(buf_readable(&text), strlen(two));
    assert_memory_equal(buf_head(&text), two, strlen(two));
    buf_fini(&text);
    acl_free(&acl);
    acl_free(&copy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_text_comes_back),
        cmocka_unit_test(test_faults_have_line_and_cause),
        cmocka_unit_test(test_null_byte_is_refused),
        cmocka_unit_test(test_copies_are_equal),
        cmocka_unit_test(test_each_allocation_may_fail),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
