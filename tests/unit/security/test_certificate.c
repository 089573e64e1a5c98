/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>

#include "common/security/certificate.h"
#include "tests/lib/certificates.h"

static struct certificates made;

static void expect_subject(const struct name_part *subject, const char *expected)
{
    EVP_PKEY *key = certificates_make_key();
    X509 *certificate = certificates_make(&made, key, subject, NULL);
    struct buf text = BUF_EMPTY;
    certificate_put_subject(certificate, &text);
    char *string = buf_take_str(&text);
    assert_string_equal(string, expected);
    free(string);
    X509_free(certificate);
    EVP_PKEY_free(key);
}

/* The texts are what OpenJDK 17's X500Principal.getName gives for the same certificates. */
static void test_subjects_as_java_writes_them(void **state)
{
    (void)state;
    const struct name_part usual[] = { { "C", V_ASN1_PRINTABLESTRING, "DE", 0 },
                                       { "OU", MBSTRING_UTF8, "x+y", 0 },
                                       { "O", MBSTRING_UTF8, "Test, Inc", -1 },
                                       { "CN", MBSTRING_UTF8, "client one", 0 },
                                       { 0 } };
    const struct name_part blanks[] = { { "CN", MBSTRING_UTF8, "  #a=\"b\"\\<c>;  ", 0 }, { 0 } };
    const struct name_part rest[] = { { "emailAddress", V_ASN1_IA5STRING, "x@y", 0 },
                                      { "DC", V_ASN1_IA5STRING, "example", 0 },
                                      { "UID", MBSTRING_UTF8, "\xc3\xa9", 0 },
                                      { 0 } };
    const struct name_part none[] = { { 0 } };
    expect_subject(usual, "CN=client one,OU=x\\+y+O=Test\\, Inc,C=DE");
    expect_subject(blanks, "CN=\\ \\ \\#a\\=\\\"b\\\"\\\\\\<c\\>\\;\\ \\ ");
    expect_subject(rest, "UID=\xc3\xa9,DC=example,1.2.840.113549.1.9.1=#1603784079");
    expect_subject(none, "");
}

static void expect_host(const char *san, const char *host, bool expected)
{
    const struct name_part subject[] = { { "CN", MBSTRING_UTF8, "zk9", 0 }, { 0 } };
    EVP_PKEY *key = certificates_make_key();
    X509 *certificate = certificates_make(&made, key, subject, san);
    if (certificate_names_host(certificate, host) != expected) {
        fail_msg("%s for %s", san ? san : "no SAN", host);
    }
    X509_free(certificate);
    EVP_PKEY_free(key);
}

static void test_hosts(void **state)
{
    (void)state;
    expect_host("DNS:zk1.example", "zk1.example", true);
    expect_host("DNS:zk1.example", "ZK1.Example", true);
    expect_host("DNS:zk1.example", "zk2.example", false);
    expect_host("DNS:zk1.example", "zk1.example.org", false);
    expect_host("DNS:*.example.org", "zk1.example.org", true);
    expect_host("DNS:*.example.org", "a.zk1.example.org", false);
    expect_host("DNS:zk*.example.org", "zk1.example.org", false);
    expect_host("IP:10.0.0.1", "10.0.0.1", true);
    expect_host("IP:10.0.0.1", "10.0.0.2", false);
    expect_host("IP:fd00::1", "fd00:0:0:0:0:0:0:1", true);
    expect_host("DNS:10.0.0.1", "10.0.0.1", false);
    expect_host("DNS:a,DNS:zk1", "zk1", true);
    expect_host("DNS:a", "zk9", false); /* the CN does not count, */
    expect_host(NULL, "zk9", false);    /* not even alone */
}

static int setup(void **state)
{
    (void)state;
    certificates_init(&made);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    certificates_fini(&made);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_subjects_as_java_writes_them),
        cmocka_unit_test(test_hosts),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
