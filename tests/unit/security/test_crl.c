/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <arpa/inet.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "common/security/crl.h"
#include "tests/lib/certificates.h"
#include "tests/unit/fake_clock.h"

enum { HOUR_S = 3600 };

struct fixture {
    struct certificates made;
    struct revocation_cache authorities;
    atomic_bool is_stopping;
    int fd;    /* a port where nobody listens */
    char *url; /* that of the lists; there */
};

static int set_up(void **state)
{
    struct fixture *f = xcalloc(1, sizeof(*f));
    struct sockaddr_in address = { .sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof(address);
    certificates_init(&f->made);
    revocation_cache_init(&f->authorities, &f->is_stopping);
    f->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(f->fd, (struct sockaddr *)&address, len), 0);
    assert_int_equal(getsockname(f->fd, (struct sockaddr *)&address, &len), 0);
    f->url = xasprintf("http://127.0.0.1:%d/list", ntohs(address.sin_port));
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    revocation_cache_fini(&f->authorities);
    certificates_fini(&f->made);
    close(f->fd);
    free(f->url);
    free(f);
    return 0;
}

/* A certificate whose list is at url; NULL: it names none. */
static X509 *make_certificate(const struct fixture *f, const char *url)
{
    const struct name_part subject[] = { { "CN", MBSTRING_UTF8, "somebody", 0 }, { 0 } };
    EVP_PKEY *key = certificates_make_key();
    X509 *x = certificates_make(&f->made, key, subject, NULL);
    if (url) {
        char *value = xasprintf("URI:%s", url);
        X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, NULL, NID_crl_distribution_points, value);
        assert_int_equal(X509_add_ext(x, e, -1), 1);
        X509_EXTENSION_free(e);
        free(value);
        assert_true(X509_sign(x, f->made.key, EVP_sha256()) > 0);
    }
    EVP_PKEY_free(key);
    return x;
}

/* Signed by an authority, from an hour ago until so many seconds from now, with revoked on it, if that is not NULL. */
static X509_CRL *make_list(const struct certificates *by, long until_s, const X509 *revoked)
{
    X509_CRL *list = X509_CRL_new();
    ASN1_TIME *time = X509_gmtime_adj(NULL, -HOUR_S);
    X509_CRL_set_version(list, 1);
    X509_CRL_set_issuer_name(list, X509_get_subject_name(by->authority));
    X509_CRL_set1_lastUpdate(list, time);
    if (revoked) {
        X509_REVOKED *one = X509_REVOKED_new();
        X509_REVOKED_set_serialNumber(one, (ASN1_INTEGER *)X509_get0_serialNumber(revoked));
        X509_REVOKED_set_revocationDate(one, time);
        assert_int_equal(X509_CRL_add0_revoked(list, one), 1);
    }
    X509_gmtime_adj(time, until_s);
    X509_CRL_set1_nextUpdate(list, time);
    ASN1_TIME_free(time);
    assert_true(X509_CRL_sign(list, by->key, EVP_sha256()) > 0);
    return list;
}

/* As if it had been read so long ago. Takes list. */
static void put_list(struct fixture *f, X509_CRL *list, int64_t ago_ms)
{
    revocation_cache_add_crl(&f->authorities, f->url, f->made.authority, list);
    X509_CRL_free(list);
    f->authorities.known[0].asked_ms -= ago_ms;
}

static void expect(struct fixture *f, X509 *x, enum revocation_status status, const char *reason)
{
    const char *why = NULL;
    assert_int_equal(crl_look_up(&f->authorities, x, f->made.authority, &why), status);
    if (reason) {
        assert_string_equal(why, reason);
    }
}

static void test_who_is_on_the_list(void **state)
{
    struct fixture *f = *state;
    X509 *one = make_certificate(f, f->url);
    X509 *other = make_certificate(f, f->url);
    put_list(f, make_list(&f->made, HOUR_S, other), 0);
    expect(f, one, REVOCATION_NONE, NULL);
    expect(f, other, REVOCATION_REVOKED, "certificate revoked");
    X509_free(one);
    X509_free(other);
}

static void test_lists_that_say_nothing(void **state)
{
    struct fixture *f = *state;
    struct certificates strangers;
    certificates_init(&strangers);
    X509 *x = make_certificate(f, f->url);
    put_list(f, make_list(&strangers, HOUR_S, NULL), 0);
    expect(f, x, REVOCATION_UNKNOWN, "CRL signature failure");
    put_list(f, make_list(&f->made, -REVOCATION_SKEW_S - 60, NULL), 0);
    expect(f, x, REVOCATION_UNKNOWN, "CRL has expired");
    X509_free(x);
    certificates_fini(&strangers);

    x = make_certificate(f, NULL);
    expect(f, x, REVOCATION_UNKNOWN, "it has no CRL distribution point");
    X509_free(x);
    x = make_certificate(f, "ldap://127.0.0.1/list");
    expect(f, x, REVOCATION_UNKNOWN, "its CRL distribution point is not an http or https URL");
    X509_free(x);
}

/* Its list says itself how long it counts. */
static void test_an_authority_that_is_away(void **state)
{
    struct fixture *f = *state;
    X509 *x = make_certificate(f, f->url);
    expect(f, x, REVOCATION_UNKNOWN, "no valid CRL could be fetched");
    put_list(f, make_list(&f->made, HOUR_S, NULL), 24 * HOUR_S * 1000LL);
    expect(f, x, REVOCATION_NONE, NULL);
    assert_true(f->authorities.known[0].is_silent);
    X509_free(x);
}

struct download {
    int listener;
    X509_CRL *list;
};

/* Answers one request, without Content-Length. */
static void *serve_list(void *arg)
{
    const struct download *d = arg;
    char line[256] = "";
    FILE *client = fdopen(accept4(d->listener, NULL, NULL, SOCK_CLOEXEC), "r");
    while (strcmp(line, "\r\n") != 0 && fgets(line, sizeof(line), client)) {
    }
    BIO *out = BIO_new_fd(fileno(client), BIO_NOCLOSE);
    BIO_puts(out, "HTTP/1.0 200 OK\r\n\r\n");
    i2d_X509_CRL_bio(out, d->list);
    BIO_free(out);
    fclose(client);
    return NULL;
}

/* The status of x when the cached CRL is due and the server returns list. Takes list. */
static void expect_after_download(struct fixture *f, X509_CRL *list, X509 *x,
                                  enum revocation_status status)
{
    pthread_t thread;
    struct download d = { f->fd, list };
    assert_int_equal(listen(f->fd, 1), 0);
    assert_int_equal(pthread_create(&thread, NULL, serve_list, &d), 0);
    fake_clock_ms += 60000;
    expect(f, x, status, NULL);
    pthread_join(thread, NULL);
    expect(f, x, status, NULL);
    X509_CRL_free(list);
}

static void test_only_a_verified_crl_replaces_the_cached_one(void **state)
{
    struct fixture *f = *state;
    struct certificates strangers;
    certificates_init(&strangers);
    X509 *x = make_certificate(f, f->url);
    expect_after_download(f, make_list(&f->made, HOUR_S, NULL), x, REVOCATION_NONE);
    expect_after_download(f, make_list(&strangers, HOUR_S, x), x, REVOCATION_NONE);
    expect_after_download(f, make_list(&f->made, -HOUR_S / 2, x), x, REVOCATION_NONE);
    expect_after_download(f, make_list(&f->made, HOUR_S, x), x, REVOCATION_REVOKED);

    X509_CRL *older = make_list(&f->made, HOUR_S, NULL);
    ASN1_TIME *since = X509_gmtime_adj(NULL, -2L * HOUR_S);
    X509_CRL_set1_lastUpdate(older, since);
    ASN1_TIME_free(since);
    assert_true(X509_CRL_sign(older, f->made.key, EVP_sha256()) > 0);
    expect_after_download(f, older, x, REVOCATION_REVOKED);
    X509_free(x);
    certificates_fini(&strangers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_who_is_on_the_list, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_lists_that_say_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_an_authority_that_is_away, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_only_a_verified_crl_replaces_the_cached_one, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
