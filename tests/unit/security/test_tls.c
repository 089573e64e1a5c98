/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/prng.h"
#include "common/xalloc.h"
#include "common/security/tls.h"
#include "tests/lib/certificates.h"

enum { PIECE_MAX = 30000, PLAIN_BYTES = PIECE_MAX + TLS_RECORD_BYTES };

static struct certificates made;

/* Two ends, and what each has heard. */
struct pair {
    struct tls *server;
    struct tls *client;
    struct buf heard_by_server;
    struct buf heard_by_client;
    struct prng rng;
};

static struct tls_context *load(struct tls_options *o)
{
    char *error = NULL;
    struct tls_context *c = tls_context_load(o, &error);
    if (!c) {
        fail_msg("%s", error);
    }
    return c;
}

static struct tls_context *load_named(const char *name, int client_auth)
{
    struct tls_options o = certificates_options(&made, name, client_auth);
    struct tls_context *c = load(&o);
    certificates_free_options(&o);
    return c;
}

/* Takes both references. */
static void pair_init(struct pair *p, struct tls_context *server, struct tls_context *client)
{
    memset(p, 0, sizeof(*p));
    prng_init(&p->rng, 1);
    p->server = tls_new(server, TLS_ACCEPT, NULL);
    p->client = tls_new(client, TLS_CONNECT, "localhost");
    tls_context_unref(server);
    tls_context_unref(client);
}

static void pair_fini(struct pair *p)
{
    tls_free(p->server);
    tls_free(p->client);
    buf_fini(&p->heard_by_server);
    buf_fini(&p->heard_by_client);
}

/* Carries a piece of any size from one to the other. False: there was none, or it has failed. */
static bool carry(struct pair *p, struct tls *from, struct tls *to, struct buf *heard)
{
    static uint8_t plain[PLAIN_BYTES];
    size_t waiting = buf_readable(&from->out);
    if (waiting == 0 || to->error[0]) {
        return false;
    }
    size_t len = 1 + prng_below(&p->rng, waiting < PIECE_MAX ? (uint32_t)waiting : PIECE_MAX);
    ssize_t got = tls_receive(to, buf_head(&from->out), len, plain, sizeof(plain));
    buf_consume(&from->out, len);
    if (got > 0) {
        buf_append(heard, plain, (size_t)got);
    }
    return got >= 0;
}

static void carry_all(struct pair *p)
{
    bool moved = true;
    while (moved) {
        moved = carry(p, p->client, p->server, &p->heard_by_server);
        moved |= carry(p, p->server, p->client, &p->heard_by_client);
    }
}

static void expect_heard(struct buf *heard, const void *bytes, size_t len)
{
    assert_int_equal(buf_readable(heard), len);
    assert_memory_equal(buf_head(heard), bytes, len);
    buf_reset(heard);
}

static void expect_talk(struct pair *p)
{
    carry_all(p);
    assert_string_equal(p->server->error, "");
    assert_string_equal(p->client->error, "");
    assert_true(p->server->is_open && p->client->is_open);
    assert_true(tls_send(p->client, (const uint8_t *)"question", 8));
    assert_true(tls_send(p->server, (const uint8_t *)"answer", 6));
    carry_all(p);
    expect_heard(&p->heard_by_server, "question", 8);
    expect_heard(&p->heard_by_client, "answer", 6);
}

static void test_both_ends_talk_whatever_the_pieces(void **state)
{
    (void)state;
    struct pair p;
    enum { LEN = 1000000 };
    uint8_t *bytes = xmalloc(LEN);
    pair_init(&p, load_named("server", TLS_CLIENT_AUTH_NEED), load_named("client", 0));
    expect_talk(&p);
    for (size_t i = 0; i < LEN; i++) {
        bytes[i] = (uint8_t)prng_next(&p.rng);
    }
    assert_true(tls_send(p.server, bytes, LEN));
    assert_true(tls_send(p.client, bytes, LEN / 2));
    carry_all(&p);
    expect_heard(&p.heard_by_client, bytes, LEN);
    expect_heard(&p.heard_by_server, bytes, LEN / 2);
    free(bytes);
    pair_fini(&p);
}

static void test_an_end_is_told(void **state)
{
    (void)state;
    struct pair p;
    pair_init(&p, load_named("server", TLS_CLIENT_AUTH_NEED), load_named("client", 0));
    expect_talk(&p);
    tls_send(p.client, (const uint8_t *)"last", 4);
    tls_end(p.client);
    carry_all(&p);
    assert_true(p.server->is_ended);
    assert_string_equal(p.server->error, "");
    expect_heard(&p.heard_by_server, "last", 4);
    pair_fini(&p);
}

/* What the client shows, by what it is asked for. */
static void test_client_auth(void **state)
{
    (void)state;
    struct pair p;
    pair_init(&p, load_named("server", TLS_CLIENT_AUTH_NEED), load_named("client", 0));
    expect_talk(&p);
    assert_non_null(tls_peer_certificate(p.server));
    pair_fini(&p);

    pair_init(&p, load_named("server", TLS_CLIENT_AUTH_NONE), load_named("client", 0));
    expect_talk(&p);
    assert_null(tls_peer_certificate(p.server));
    assert_non_null(tls_peer_certificate(p.client));
    pair_fini(&p);

    for (int auth = TLS_CLIENT_AUTH_NEED; auth <= TLS_CLIENT_AUTH_WANT; auth++) {
        struct tls_context *bare = load_named("client", 0);
        SSL_CTX_set_cert_cb(bare->ctx, NULL, NULL);
        pair_init(&p, load_named("server", auth), bare);
        SSL_certs_clear(p.client->ssl);
        carry_all(&p);
        assert_int_equal(p.server->is_open, auth == TLS_CLIENT_AUTH_WANT);
        assert_string_equal(p.server->error, auth == TLS_CLIENT_AUTH_WANT
                                                 ? ""
                                                 : "TLS: peer did not return a certificate");
        pair_fini(&p);
    }
}

/* In both directions, and also where a certificate is only wanted. */
static void test_a_foreign_authority_is_refused(void **state)
{
    (void)state;
    struct certificates ours = made;
    struct certificates foreign;
    certificates_init(&foreign);
    free(certificates_write(&foreign, "stranger", "DNS:localhost", NULL));
    for (int auth = TLS_CLIENT_AUTH_NEED; auth <= TLS_CLIENT_AUTH_WANT; auth++) {
        struct pair p;
        struct tls_options o = certificates_options(&foreign, "stranger", 0);
        free(o.trust_store.location);
        o.trust_store.location = certificates_path(&ours, "ca.pem");
        pair_init(&p, load_named("server", auth), load(&o));
        carry_all(&p);
        assert_false(p.server->is_open);
        assert_non_null(strstr(p.server->error, "certificate verify failed: "));
        pair_fini(&p);
        pair_init(&p, load(&o), load_named("client", 0));
        carry_all(&p);
        assert_non_null(strstr(p.client->error, "certificate verify failed: "));
        pair_fini(&p);
        certificates_free_options(&o);
    }
    certificates_fini(&foreign);
}

/* As in Java: whoever stands in the trust store is trusted, whether its own issuer does or not. */
static void test_a_trust_store_may_hold_certificates_alone(void **state)
{
    (void)state;
    struct pair p;
    struct tls_options server = certificates_options(&made, "server", TLS_CLIENT_AUTH_NEED);
    struct tls_options client = certificates_options(&made, "client", 0);
    free(server.trust_store.location);
    free(client.trust_store.location);
    server.trust_store.location = certificates_path(&made, "client.pem");
    client.trust_store.location = certificates_path(&made, "server.pem");
    pair_init(&p, load(&server), load(&client));
    expect_talk(&p);
    pair_fini(&p);

    pair_init(&p, load(&server), load_named("server", 0));
    carry_all(&p);
    assert_non_null(strstr(p.server->error, "certificate verify failed: "));
    pair_fini(&p);
    certificates_free_options(&server);
    certificates_free_options(&client);
}

static void append_file(FILE *to, const struct certificates *c, const char *name)
{
    char line[4096];
    char *path = certificates_path(c, name);
    FILE *from = fopen(path, "re");
    assert_non_null(from);
    while (fgets(line, sizeof(line), from)) {
        fputs(line, to);
    }
    fclose(from);
    free(path);
}

/* While an authority is renewed both are trusted, and their names are equal. */
static void test_two_authorities_of_one_name(void **state)
{
    (void)state;
    struct certificates renewed;
    struct certificates stranger;
    certificates_init(&renewed);
    certificates_init(&stranger);
    free(certificates_write(&renewed, "client", "DNS:localhost", NULL));
    free(certificates_write(&stranger, "client", "DNS:localhost", NULL));
    struct tls_options server = certificates_options(&made, "server", TLS_CLIENT_AUTH_NEED);
    free(server.trust_store.location);
    server.trust_store.location = certificates_path(&renewed, "both.pem");
    FILE *both = fopen(server.trust_store.location, "we");
    append_file(both, &made, "ca.pem");
    append_file(both, &renewed, "ca.pem");
    fclose(both);

    const struct certificates *const authorities[] = { &made, &renewed, &stranger };
    for (size_t i = 0; i < 3; i++) {
        struct pair p;
        struct tls_options client = certificates_options(authorities[i], "client", 0);
        free(client.trust_store.location);
        client.trust_store.location = certificates_path(&made, "ca.pem");
        pair_init(&p, load(&server), load(&client));
        carry_all(&p);
        assert_int_equal(p.server->is_open, authorities[i] != &stranger);
        pair_fini(&p);
        certificates_free_options(&client);
    }
    certificates_free_options(&server);
    certificates_fini(&stranger);
    certificates_fini(&renewed);
}

/* As it is when all certificates have expired. */
static struct tls_context *load_later(struct tls_options *o)
{
    enum { WEEK_S = 7 * 24 * 3600 };
    struct tls_context *c = load(o);
    X509_VERIFY_PARAM_set_time(SSL_CTX_get0_param(c->ctx), time(NULL) + WEEK_S);
    return c;
}

/* As in Java, where keytool's certificates are good for 90 days: those in the trust store are believed for ever. */
static void test_a_trust_store_does_not_expire(void **state)
{
    (void)state;
    struct pair p;
    struct tls_options o = certificates_options(&made, "server", TLS_CLIENT_AUTH_NEED);
    pair_init(&p, load_later(&o), load_named("client", 0));
    carry_all(&p);
    assert_string_equal(p.server->error, "TLS: certificate verify failed: certificate has expired");
    pair_fini(&p);

    free(o.trust_store.location);
    o.trust_store.location = certificates_path(&made, "client.pem");
    pair_init(&p, load_later(&o), load_named("client", 0));
    expect_talk(&p);
    pair_fini(&p);
    certificates_free_options(&o);
}

static void test_what_is_not_tls_fails(void **state)
{
    (void)state;
    static uint8_t plain[PLAIN_BYTES];
    struct prng rng;
    prng_init(&rng, 7);
    for (int run = 0; run < 200; run++) {
        uint8_t bytes[300];
        struct tls_context *c = load_named("server", TLS_CLIENT_AUTH_NEED);
        struct tls *t = tls_new(c, TLS_ACCEPT, NULL);
        for (size_t i = 0; i < sizeof(bytes); i++) {
            bytes[i] = (uint8_t)prng_next(&rng);
        }
        bytes[0] = 23;
        assert_int_equal(tls_receive(t, bytes, sizeof(bytes), plain, sizeof(plain)), -1);
        assert_string_not_equal(t->error, "");
        tls_free(t);
        tls_context_unref(c);
    }
}

/* A flipped bit anywhere behind the handshake ends it, and nothing false comes out. */
static void test_tampering_is_noticed(void **state)
{
    (void)state;
    static uint8_t plain[PLAIN_BYTES];
    struct pair p;
    pair_init(&p, load_named("server", TLS_CLIENT_AUTH_NEED), load_named("client", 0));
    expect_talk(&p);
    tls_send(p.client, (const uint8_t *)"question", 8);
    p.client->out.data[p.client->out.head + 9] ^= 1;
    assert_int_equal(tls_receive(p.server, buf_head(&p.client->out), buf_readable(&p.client->out),
                                 plain, sizeof(plain)),
                     -1);
    pair_fini(&p);
}

static void expect_version(const char *protocol, const char *enabled, const char *suites,
                           const char *version, const char *suite)
{
    struct pair p;
    struct tls_options o = certificates_options(&made, "server", TLS_CLIENT_AUTH_NEED);
    o.protocol = (char *)protocol;
    o.enabled_protocols = (char *)enabled;
    o.ciphersuites = (char *)suites;
    pair_init(&p, load(&o), load_named("client", 0));
    expect_talk(&p);
    assert_string_equal(SSL_get_version(p.client->ssl), version);
    if (suite) {
        assert_string_equal(SSL_CIPHER_standard_name(SSL_get_current_cipher(p.client->ssl)), suite);
    }
    pair_fini(&p);
    certificates_free_options(&o);
}

static void test_protocols_and_suites(void **state)
{
    (void)state;
    const char *old = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256";
    const char *new = "TLS_CHACHA20_POLY1305_SHA256";
    const char *both = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TLS_CHACHA20_POLY1305_SHA256";
    expect_version(NULL, NULL, NULL, "TLSv1.3", NULL);
    expect_version("TLS", NULL, NULL, "TLSv1.3", NULL);
    expect_version("TLSv1.2", NULL, NULL, "TLSv1.2", NULL);
    expect_version("TLSv1.2", "TLSv1.2, TLSv1.3", NULL, "TLSv1.3", NULL);
    expect_version(NULL, "TLSv1.2,TLSv1.1,TLSv1,SSLv3", NULL, "TLSv1.2", NULL);
    expect_version(NULL, NULL, old, "TLSv1.2", old);
    expect_version(NULL, NULL, new, "TLSv1.3", new);
    expect_version("TLSv1.2", NULL, both, "TLSv1.2", old);
}

static void expect_refusal(struct tls_options *o, const char *why)
{
    char *error = NULL;
    assert_null(tls_context_load(o, &error));
    if (!strstr(error, why)) {
        fail_msg("%s, but expected: %s", error, why);
    }
    free(error);
}

static void test_what_cannot_be_used_is_refused_with_a_reason(void **state)
{
    (void)state;
    char *locked = certificates_write(&made, "locked", NULL, "open sesame");
    struct tls_options o = certificates_options(&made, "locked", TLS_CLIENT_AUTH_NEED);
    struct tls_options bad = o;
    expect_refusal(&bad, "no private key in it, or its password does not open it");
    bad.key_store.password = (char *)"wrong";
    expect_refusal(&bad, "no private key in it, or its password does not open it");
    bad.key_store.password_path = (char *)"/nonexistent";
    expect_refusal(&bad, "/nonexistent: No such file or directory");
    bad = o;
    bad.key_store.location = NULL;
    expect_refusal(&bad, "keyStore.location is not set");
    bad.key_store.location = (char *)"/nonexistent.pem";
    expect_refusal(&bad, "/nonexistent.pem: No such file or directory");
    bad.key_store.location = o.trust_store.location;
    expect_refusal(&bad, "no private key");
    bad.key_store.location = o.key_store.location;
    bad.key_store.password = (char *)"open sesame";
    char *jks = certificates_path(&made, "old.jks");
    FILE *f = fopen(jks, "we");
    fputs("\xfe\xed\xfe\xed", f);
    fclose(f);
    bad.key_store.location = jks;
    expect_refusal(&bad, "keytool -importkeystore");
    free(jks);
    bad.key_store.location = o.key_store.location;
    bad.key_store.type = (char *)"BCFKS";
    expect_refusal(&bad, "locked.pem: its type must be PEM or PKCS12");
    bad.key_store.type = NULL;
    bad.trust_store.location = NULL;
    expect_refusal(&bad, "trustStore.location is not set");
    bad.trust_store.location = o.trust_store.location;
    bad.protocol = (char *)"SSLv3";
    expect_refusal(&bad, "protocol SSLv3: only TLSv1.2 and TLSv1.3 are supported");
    bad.protocol = (char *)"TLSv2";
    expect_refusal(&bad, "protocol TLSv2: only TLSv1.2 and TLSv1.3 are supported");
    bad.protocol = NULL;
    bad.ciphersuites = (char *)"TLS_NONE_WITH_NULL";
    expect_refusal(&bad, "cipher suites TLS_NONE_WITH_NULL: OpenSSL has none of them");
    bad.ciphersuites = NULL;
    tls_context_unref(load(&bad)); /* nothing else was wrong */
    certificates_free_options(&o);
    free(locked);
}

static void write_text(const char *path, const char *text)
{
    FILE *f = fopen(path, "we");
    assert_non_null(f);
    fputs(text, f);
    fclose(f);
}

static void test_a_password_may_be_in_a_file(void **state)
{
    (void)state;
    char *locked = certificates_write(&made, "locked", NULL, "open sesame");
    struct tls_options o = certificates_options(&made, "locked", TLS_CLIENT_AUTH_NEED);
    o.key_store.password_path = certificates_path(&made, "password");
    static const char *const files[] = { "open sesame\n", "\xef\xbb\xbfopen sesame\r\n" };
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        write_text(o.key_store.password_path, files[i]);
        tls_context_unref(load(&o));
    }
    FILE *wide = fopen(o.key_store.password_path, "we");
    assert_int_equal(fwrite("\xff\xfeo", 1, 4, wide), 4);
    fclose(wide);
    expect_refusal(&o, "password: has a NUL byte or is saved as UTF-16; save it as UTF-8");
    free(o.key_store.password_path);
    certificates_free_options(&o);
    free(locked);
}

/* key_cipher, certificate_cipher: NIDs; 0: today's. */
static void write_pkcs12_with(const char *path, EVP_PKEY *key, X509 *own, STACK_OF(X509) * others,
                              int key_cipher, int certificate_cipher)
{
    PKCS12 *p12 =
        PKCS12_create("secret", NULL, key, own, others, key_cipher, certificate_cipher, 0, 0, 0);
    assert_non_null(p12);
    FILE *f = fopen(path, "we");
    assert_int_equal(i2d_PKCS12_fp(f, p12), 1);
    fclose(f);
    PKCS12_free(p12);
}

static void write_pkcs12(const char *path, EVP_PKEY *key, X509 *own, STACK_OF(X509) * others)
{
    write_pkcs12_with(path, key, own, others, 0, 0);
}

static void test_pkcs12_of_an_old_java(void **state)
{
    (void)state;
    const struct name_part subject[] = { { "CN", MBSTRING_UTF8, "old", 0 }, { 0 } };
    OSSL_PROVIDER *legacy = OSSL_PROVIDER_try_load(NULL, "legacy", 1);
    if (!legacy) {
        skip(); /* this OpenSSL has no old ciphers */
    }
    EVP_PKEY *key = certificates_make_key();
    X509 *own = certificates_make(&made, key, subject, NULL);
    struct tls_options o = certificates_options(&made, "server", TLS_CLIENT_AUTH_NEED);
    free(o.key_store.location);
    o.key_store.location = certificates_path(&made, "old.p12");
    o.key_store.password = (char *)"secret";
    write_pkcs12_with(o.key_store.location, key, own, NULL, NID_pbe_WithSHA1And3_Key_TripleDES_CBC,
                      NID_pbe_WithSHA1And40BitRC2_CBC);
    OSSL_PROVIDER_unload(legacy);
    tls_context_unref(load(&o));
    certificates_free_options(&o);
    X509_free(own);
    EVP_PKEY_free(key);
}

/* What a certificate for any use is good for, too. */
static void test_a_certificate_for_any_use(void **state)
{
    (void)state;
    const struct name_part subject[] = { { "CN", MBSTRING_UTF8, "any", 0 }, { 0 } };
    EVP_PKEY *key = certificates_make_key();
    X509 *own = certificates_make(&made, key, subject, NULL);
    X509_EXTENSION *any = X509V3_EXT_conf_nid(NULL, NULL, NID_ext_key_usage, "anyExtendedKeyUsage");
    assert_int_equal(X509_add_ext(own, any, -1), 1);
    assert_true(X509_sign(own, made.key, EVP_sha256()) > 0);
    struct tls_options o = certificates_options(&made, "client", 0);
    free(o.key_store.location);
    o.key_store.location = certificates_path(&made, "any.p12");
    o.key_store.password = (char *)"secret";
    write_pkcs12(o.key_store.location, key, own, NULL);
    struct pair p;
    pair_init(&p, load_named("server", TLS_CLIENT_AUTH_NEED), load(&o));
    expect_talk(&p);
    pair_fini(&p);
    certificates_free_options(&o);
    X509_EXTENSION_free(any);
    X509_free(own);
    EVP_PKEY_free(key);
}

static void test_pkcs12(void **state)
{
    (void)state;
    const struct name_part subject[] = { { "CN", MBSTRING_UTF8, "packed", 0 }, { 0 } };
    EVP_PKEY *key = certificates_make_key();
    X509 *own = certificates_make(&made, key, subject, "DNS:localhost");
    STACK_OF(X509) *authorities = sk_X509_new_null();
    sk_X509_push(authorities, made.authority);
    struct tls_options o = { .client_auth = TLS_CLIENT_AUTH_NEED };
    o.key_store.location = certificates_path(&made, "packed.p12");
    /* keytool names it so since Java 9, too. */
    o.trust_store.location = certificates_path(&made, "trust.jks");
    o.key_store.password = o.trust_store.password = (char *)"secret";
    write_pkcs12(o.key_store.location, key, own, NULL);
    write_pkcs12(o.trust_store.location, NULL, NULL, authorities);
    struct pair p;
    pair_init(&p, load(&o), load_named("client", 0));
    expect_talk(&p);
    pair_fini(&p);
    o.key_store.password = (char *)"wrong";
    expect_refusal(&o, "packed.p12: its password does not open it");
    o.key_store.password = NULL;
    expect_refusal(&o, "packed.p12: its password does not open it");
    sk_X509_free(authorities);
    certificates_free_options(&o);
    X509_free(own);
    EVP_PKEY_free(key);
}

static int group_setup(void **state)
{
    (void)state;
    certificates_init(&made);
    free(certificates_write(&made, "server", "DNS:localhost", NULL));
    free(certificates_write(&made, "client", NULL, NULL));
    return 0;
}

static int group_teardown(void **state)
{
    (void)state;
    certificates_fini(&made);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_both_ends_talk_whatever_the_pieces),
        cmocka_unit_test(test_an_end_is_told),
        cmocka_unit_test(test_client_auth),
        cmocka_unit_test(test_a_foreign_authority_is_refused),
        cmocka_unit_test(test_a_trust_store_may_hold_certificates_alone),
        cmocka_unit_test(test_two_authorities_of_one_name),
        cmocka_unit_test(test_a_trust_store_does_not_expire),
        cmocka_unit_test(test_what_is_not_tls_fails),
        cmocka_unit_test(test_tampering_is_noticed),
        cmocka_unit_test(test_protocols_and_suites),
        cmocka_unit_test(test_what_cannot_be_used_is_refused_with_a_reason),
        cmocka_unit_test(test_a_password_may_be_in_a_file),
        cmocka_unit_test(test_pkcs12),
        cmocka_unit_test(test_pkcs12_of_an_old_java),
        cmocka_unit_test(test_a_certificate_for_any_use),
    };
    return cmocka_run_group_tests(tests, group_setup, group_teardown);
}
