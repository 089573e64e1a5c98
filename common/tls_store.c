/* SPDX-License-Identifier: Apache-2.0 */
#include "common/tls_store.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "common/buf.h"
#include "common/byte_order_mark.h"
#include "common/xalloc.h"

enum { PASSWORD_BYTES_MAX = 1024 };

/* What a file held. All of it owned. */
struct store {
    EVP_PKEY *key;
    STACK_OF(X509) * certificates; /* in the file's order; PKCS12: the key's own first */
};

static void store_fini(struct store *s)
{
    EVP_PKEY_free(s->key);
    sk_X509_pop_free(s->certificates, X509_free);
}

/* Returns false, for `return fail(...)`. */
static bool fail(char **error, const struct tls_store_options *o, const char *why)
{
    *error = xasprintf("%s: %s", o->location ? o->location : "keyStore.location is not set", why);
    return false;
}

static bool fail_openssl(char **error, const struct tls_store_options *o)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    return fail(error, o, reason ? reason : "cannot be read");
}

/* ---- passwords ------------------------------------------------------------------------------- */

/* "" if there is none. The caller cleanses out, which holds PASSWORD_BYTES_MAX. */
static bool read_password(const struct tls_store_options *o, char *out, char **error)
{
    out[0] = '\0';
    if (!o->password_path) {
        snprintf(out, PASSWORD_BYTES_MAX, "%s", o->password ? o->password : "");
        return true;
    }
    FILE *f = fopen(o->password_path, "re");
    if (!f) {
        *error = xasprintf("%s: %s", o->password_path, strerror(errno));
        return false;
    }
    if (!fgets(out, PASSWORD_BYTES_MAX, f)) {
        out[0] = '\0';
    }
    fclose(f);
    out[strcspn(out, "\r\n")] = '\0';
    size_t len = strlen(out);
    if (byte_order_mark_is_utf16(out, len)) {
        *error = xasprintf("%s: is saved as UTF-16; save it as UTF-8", o->password_path);
        return false;
    }
    size_t mark_len = byte_order_mark_len(out, len);
    memmove(out, out + mark_len, len - mark_len + 1);
    return true;
}

static int give_password(char *out, int size, int is_writing, void *password)
{
    (void)is_writing;
    int len = (int)strlen(password);
    if (len == 0 || len > size) {
        return -1; /* OpenSSL must not ask at a terminal */
    }
    memcpy(out, password, (size_t)len);
    return len;
}

/* ---- formats --------------------------------------------------------------------------------- */

static bool read_certificates(BIO *bio, struct store *s, char **error,
                              const struct tls_store_options *o)
{
    X509 *certificate;
    while ((certificate = PEM_read_bio_X509(bio, NULL, NULL, NULL)) != NULL) {
        if (!sk_X509_push(s->certificates, certificate)) {
            X509_free(certificate);
            return fail(error, o, "out of memory");
        }
    }
    /* The end of the file shows as a block that does not begin. */
    if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
        return fail_openssl(error, o);
    }
    ERR_clear_error();
    return true;
}

static bool read_pem(BIO *bio, char *password, struct store *s, char **error,
                     const struct tls_store_options *o)
{
    if (!read_certificates(bio, s, error, o)) {
        return false;
    }
    if (BIO_seek(bio, 0) < 0) {
        return fail(error, o, "cannot be read");
    }
    /* A trust store has none, and OpenSSL does not say why it found none. */
    s->key = PEM_read_bio_PrivateKey(bio, NULL, give_password, password);
    ERR_clear_error();
    return true;
}

/* Java's keytool encrypted certificates with RC2 until version 16, which OpenSSL keeps in a module of its own. */
static bool read_pkcs12(BIO *bio, const char *password, struct store *s, char **error,
                        const struct tls_store_options *o)
{
    OSSL_PROVIDER *legacy = OSSL_PROVIDER_try_load(NULL, "legacy", 1);
    PKCS12 *p12 = d2i_PKCS12_bio(bio, NULL);
    X509 *own = NULL;
    STACK_OF(X509) *others = NULL;
    bool ok = p12 && PKCS12_parse(p12, password, &s->key, &own, &others);
    ok = ok && (!own || sk_X509_push(s->certificates, own));
    while (ok && others && sk_X509_num(others) > 0) {
        ok = sk_X509_push(s->certificates, sk_X509_shift(others));
    }
    sk_X509_pop_free(others, X509_free);
    PKCS12_free(p12);
    if (!ok && ERR_GET_REASON(ERR_peek_last_error()) == PKCS12_R_MAC_VERIFY_FAILURE) {
        fail(error, o, "its password does not open it");
    } else if (!ok) {
        fail_openssl(error, o);
    }
    if (legacy) {
        OSSL_PROVIDER_unload(legacy);
    }
    return ok;
}

static bool ends_with(const char *text, const char *end)
{
    size_t len = strlen(text);
    size_t end_len = strlen(end);
    return len >= end_len && strcasecmp(text + len - end_len, end) == 0;
}

static bool is_of_type(const struct tls_store_options *o, const char *type, const char *suffix)
{
    return o->type ? strcasecmp(o->type, type) == 0 : ends_with(o->location, suffix);
}

/* By its first bytes: keytool has written PKCS12 since Java 9, whatever the file's name. */
static bool is_jks(BIO *bio)
{
    uint8_t magic[4] = { 0 };
    BIO_read(bio, magic, sizeof(magic));
    return BIO_seek(bio, 0) < 0 || memcmp(magic, "\xfe\xed\xfe\xed", sizeof(magic)) == 0;
}

static bool read_store(BIO *bio, char *password, struct store *s, char **error,
                       const struct tls_store_options *o)
{
    if (is_of_type(o, "PEM", ".pem")) {
        return read_pem(bio, password, s, error, o);
    }
    if (!is_of_type(o, "PKCS12", ".p12") && !is_of_type(o, "PKCS12", ".pfx") &&
        !is_of_type(o, "JKS", ".jks")) {
        return fail(error, o,
                    o->type ? "its type must be PEM or PKCS12"
                            : "its name must end in .pem or .p12, or its type be set");
    }
    if (is_jks(bio)) {
        return fail(error, o,
                    "JKS is Java's own format, which only Java reads; convert it with "
                    "keytool -importkeystore -deststoretype PKCS12");
    }
    return read_pkcs12(bio, password, s, error, o);
}

/* NULL: *error says why. OpenSSL would search a device such as /dev/zero for PEM forever. */
static BIO *open_store(const struct tls_store_options *o, char **error)
{
    struct stat st;
    bool is_device = stat(o->location, &st) == 0 && (S_ISCHR(st.st_mode) || S_ISBLK(st.st_mode));
    BIO *bio = is_device ? NULL : BIO_new_file(o->location, "re");
    if (!bio) {
        fail(error, o, is_device ? "is a device, not a file" : strerror(errno));
    }
    return bio;
}

/* The key from a file of its own, in place of the store's. */
static bool read_key(char *password, struct store *s, const struct tls_store_options *o,
                     char **error)
{
    const struct tls_store_options key = { .location = o->key_location };
    if (!key.location) {
        return true;
    }
    BIO *bio = open_store(&key, error);
    if (!bio) {
        return false;
    }
    EVP_PKEY_free(s->key);
    s->key = PEM_read_bio_PrivateKey(bio, NULL, give_password, password);
    BIO_free(bio);
    ERR_clear_error();
    return s->key ||
           fail(error, &key, "there is no private key in it, or its password does not open it");
}

static bool load(struct store *s, const struct tls_store_options *o, char **error)
{
    char password[PASSWORD_BYTES_MAX];
    *s = (struct store){ .certificates = sk_X509_new_null() };
    ERR_clear_error();
    if (!o->location || !s->certificates) {
        return fail(error, o, "needed for TLS");
    }
    BIO *bio = open_store(o, error);
    if (!bio) {
        return false;
    }
    bool ok = read_password(o, password, error) && read_store(bio, password, s, error, o) &&
              read_key(password, s, o, error);
    OPENSSL_cleanse(password, sizeof(password));
    BIO_free(bio);
    return ok;
}

/* ---- use ------------------------------------------------------------------------------------- */

static bool use_key(SSL_CTX *ctx, const struct store *s, char **error,
                    const struct tls_store_options *o)
{
    if (!s->key) {
        return fail(error, o, "there is no private key in it, or its password does not open it");
    }
    int count = sk_X509_num(s->certificates);
    if (count == 0) {
        return fail(error, o, "there is no certificate in it");
    }
    if (SSL_CTX_use_certificate(ctx, sk_X509_value(s->certificates, 0)) != 1) {
        return fail_openssl(error, o);
    }
    for (int i = 1; i < count; i++) {
        if (SSL_CTX_add1_chain_cert(ctx, sk_X509_value(s->certificates, i)) != 1) {
            return fail_openssl(error, o);
        }
    }
    if (SSL_CTX_use_PrivateKey(ctx, s->key) != 1 || SSL_CTX_check_private_key(ctx) != 1) {
        return fail(error, o, "its first certificate is not the private key's");
    }
    return true;
}

bool tls_store_load_key(SSL_CTX *ctx, const struct tls_store_options *o, char **error)
{
    struct store s;
    bool ok = load(&s, o, error) && use_key(ctx, &s, error, o);
    store_fini(&s);
    return ok;
}

static bool is_in_store(X509_STORE_CTX *ctx, const X509 *certificate)
{
    STACK_OF(X509) *same_name = X509_STORE_CTX_get1_certs(ctx, X509_get_subject_name(certificate));
    bool found = false;
    for (int i = 0; i < sk_X509_num(same_name); i++) {
        found |= X509_cmp(sk_X509_value(same_name, i), certificate) == 0;
    }
    sk_X509_pop_free(same_name, X509_free);
    return found;
}

/* No dates count from the first certificate on that stands in the trust store: keytool makes them for 90 days, and
 * ensembles go on with them. */
static bool is_believed(X509_STORE_CTX *ctx)
{
    for (int i = 0; i <= X509_STORE_CTX_get_error_depth(ctx); i++) {
        if (is_in_store(ctx, sk_X509_value(X509_STORE_CTX_get0_chain(ctx), i))) {
            return true;
        }
    }
    return false;
}

/* To OpenSSL, "any" is no use at all. */
static bool is_for_any_use(X509 *certificate)
{
    return (X509_get_extended_key_usage(certificate) & XKU_ANYEKU) &&
           (X509_get_key_usage(certificate) & KU_DIGITAL_SIGNATURE);
}

/* Java looks at the extended key usage of the certificate that is shown, and of no authority above it. */
static bool has_needless_purpose(X509_STORE_CTX *ctx)
{
    X509 *certificate = X509_STORE_CTX_get_current_cert(ctx);
    return X509_STORE_CTX_get_error_depth(ctx) > 0 ? X509_check_ca(certificate) == 1
                                                   : is_for_any_use(certificate);
}

/* What Java accepts all the same. */
static int on_verified(int ok, X509_STORE_CTX *ctx)
{
    int error = X509_STORE_CTX_get_error(ctx);
    bool is_late = error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID;
    if (!ok && ((is_late && is_believed(ctx)) ||
                (error == X509_V_ERR_INVALID_PURPOSE && has_needless_purpose(ctx)))) {
        X509_STORE_CTX_set_error(ctx, X509_V_OK);
        return 1;
    }
    return ok;
}

/* The authority in the store whose key has signed the certificate, counted; NULL: none of that name has. */
static X509 *find_signer(X509_STORE_CTX *ctx, X509 *certificate)
{
    X509 *signer = NULL;
    STACK_OF(X509) *same_name = X509_STORE_CTX_get1_certs(ctx, X509_get_issuer_name(certificate));
    for (int i = 0; i < sk_X509_num(same_name) && !signer; i++) {
        X509 *authority = sk_X509_value(same_name, i);
        if (X509_verify(certificate, X509_get0_pubkey(authority)) == 1) {
            X509_up_ref(authority);
            signer = authority;
        }
    }
    ERR_clear_error(); /* of those who have not */
    sk_X509_pop_free(same_name, X509_free);
    return signer;
}

/* Finds a certificate's issuer for OpenSSL, which goes by the name where the certificate names no key, and takes the
 * first: while an authority is renewed the old and the new one stand in the store under one name. */
static int get_issuer(X509 **issuer, X509_STORE_CTX *ctx, X509 *certificate)
{
    int found = X509_STORE_CTX_get1_issuer(issuer, ctx, certificate);
    X509 *signer = found == 1 ? find_signer(ctx, certificate) : NULL;
    if (signer) {
        X509_free(*issuer);
        *issuer = signer;
    }
    return found;
}

/* The names are what a client is told that it may show certificates of. As in Java, what stands in the store is
 * trusted by itself: an authority below another one, or just somebody's certificate. */
static bool use_trust(SSL_CTX *ctx, const struct store *s, char **error,
                      const struct tls_store_options *o)
{
    X509_STORE_set_flags(SSL_CTX_get_cert_store(ctx), X509_V_FLAG_PARTIAL_CHAIN);
    X509_STORE_set_verify_cb(SSL_CTX_get_cert_store(ctx), on_verified);
    X509_STORE_set_get_issuer(SSL_CTX_get_cert_store(ctx), get_issuer);
    int count = sk_X509_num(s->certificates);
    if (count == 0) {
        return fail(error, o, "there is no certificate in it");
    }
    for (int i = 0; i < count; i++) {
        X509 *authority = sk_X509_value(s->certificates, i);
        if (X509_STORE_add_cert(SSL_CTX_get_cert_store(ctx), authority) != 1 ||
            SSL_CTX_add_client_CA(ctx, authority) != 1) {
            return fail_openssl(error, o);
        }
    }
    return true;
}

bool tls_store_load_trust(SSL_CTX *ctx, const struct tls_store_options *o, char **error)
{
    struct store s;
    bool ok = load(&s, o, error) && use_trust(ctx, &s, error, o);
    store_fini(&s);
    return ok;
}
