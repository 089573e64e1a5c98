/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/tls_file.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/install_path.h"
#include "common/redact.h"
#include "common/security/pem_text.h"
#include "common/text_file.h"
#include "common/xalloc.h"

enum { FILE_BYTES_MAX = 16 * 1024 * 1024, DER_SEQUENCE = 0x30 };

/* The state of reading one certificate or key file. */
struct input {
    const char *path;
    const char *password;
    const uint8_t *bytes;
    long len;
    struct tls_file *out;
    char **error;
};

static bool fail(const struct input *in, const char *why)
{
    *in->error = xasprintf("%s: %s", in->path, why);
    return false;
}

static const char *openssl_reason(void)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    return reason ? reason : "cannot be read";
}

static int give_password(char *out, int size, int is_writing, void *password)
{
    (void)is_writing;
    int len = password ? (int)strlen(password) : 0;
    if (len == 0 || len > size) {
        return -1; /* fail, so that OpenSSL does not prompt for a password on the terminal */
    }
    memcpy(out, password, (size_t)len);
    return len;
}

/* Appends the certificate to the stack, which takes ownership of it. Returns false if certificate
 * is NULL. */
static bool add(STACK_OF(X509) * to, X509 *certificate)
{
    xalloc_check(!certificate || sk_X509_push(to, certificate));
    return certificate != NULL;
}

/* Takes the key. Returns false if it is NULL. */
static bool add_key(struct tls_file *f, EVP_PKEY *key)
{
    if (!f->key) {
        f->key = key;
    } else if (key) {
        buf_append(&f->later_keys, &key, sizeof(EVP_PKEY *));
    }
    return key != NULL;
}

/* Moves the certificates of a PKCS7 bundle to the stack, and frees the bundle. Returns false if the
 * bundle is NULL or is of a type that holds no certificates. */
static bool add_pkcs7(STACK_OF(X509) * to, PKCS7 *bundle)
{
    bool ok = bundle && PKCS7_type_is_signed(bundle) && bundle->d.sign;
    while (ok && sk_X509_num(bundle->d.sign->cert) > 0) {
        add(to, sk_X509_shift(bundle->d.sign->cert));
    }
    PKCS7_free(bundle);
    return ok;
}

/* ---- PEM ------------------------------------------------------------------------------------- */

/* Decodes one PEM block that holds certificates or a private key. Blocks of other kinds, such as EC
 * PARAMETERS, are ignored. */
static bool read_pem_block(const struct input *in, const struct pem_reader *r)
{
    struct tls_file *f = in->out;
    BIO *bio = BIO_new_mem_buf(buf_head(&r->block), (int)buf_readable(&r->block));
    xalloc_check(bio != NULL);
    bool ok = true;
    if (strcmp(r->label, PEM_STRING_X509) == 0 || strcmp(r->label, PEM_STRING_X509_OLD) == 0 ||
        strcmp(r->label, PEM_STRING_X509_TRUSTED) == 0) {
        ok = add(f->certificates, PEM_read_bio_X509_AUX(bio, NULL, give_password, NULL));
    } else if (strcmp(r->label, PEM_STRING_PKCS7) == 0) {
        ok = add_pkcs7(f->certificates, PEM_read_bio_PKCS7(bio, NULL, give_password, NULL));
    } else if (strstr(r->label, "PRIVATE KEY")) {
        /* An encrypted key that cannot be decrypted is not an error here, because a trust store may
         * contain a key whose password is not configured. */
        add_key(f, PEM_read_bio_PrivateKey(bio, NULL, give_password, (void *)in->password));
        ok = f->key || strstr(r->label, "ENCRYPTED") ||
             memchr(buf_head(&r->block), ':', buf_readable(&r->block));
    }
    BIO_free(bio);
    return ok;
}

static bool read_pem(const struct input *in)
{
    struct pem_reader r;
    bool ok = true;
    pem_reader_init(&r, in->bytes, (size_t)in->len);
    while (ok && pem_reader_next(&r)) {
        ok = read_pem_block(in, &r);
    }
    if (!ok) {
        *in->error = xasprintf("%s:%d: cannot decode the %s block: it is truncated or corrupt",
                               in->path, r.line, r.label);
    } else if (r.error) {
        *in->error = xasprintf("%s:%d: %s", in->path, r.line, r.error);
        ok = false;
    }
    pem_reader_fini(&r);
    return ok;
}

/* ---- PKCS12 ---------------------------------------------------------------------------------- */

/* Returns true if the bag has the attribute with which keytool marks a trustedCertEntry. */
static bool is_trusted_entry(const PKCS12_SAFEBAG *bag)
{
    ASN1_OBJECT *usage = OBJ_txt2obj("2.16.840.1.113894.746875.1.1", 1);
    xalloc_check(usage != NULL);
    bool found = X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), usage, -1) >= 0;
    ASN1_OBJECT_free(usage);
    return found;
}

static STACK_OF(PKCS12_SAFEBAG) * unpack_bags(PKCS7 *safe, const char *password)
{
    if (!PKCS7_type_is_encrypted(safe)) {
        return PKCS12_unpack_p7data(safe);
    }
    /* PKCS12 derives different keys from an empty password and from no password, so try both. */
    STACK_OF(PKCS12_SAFEBAG) *bags = PKCS12_unpack_p7encdata(safe, password, -1);
    return bags || *password ? bags : PKCS12_unpack_p7encdata(safe, NULL, 0);
}

static EVP_PKEY *decrypt_key(const PKCS12_SAFEBAG *bag, const char *password)
{
    PKCS8_PRIV_KEY_INFO *info = PKCS12_decrypt_skey(bag, password, -1);
    EVP_PKEY *key = info ? EVP_PKCS82PKEY(info) : NULL;
    PKCS8_PRIV_KEY_INFO_free(info);
    return key;
}

/* Reads what PKCS12_parse drops: the mark of keytool's trusted entries, and every private key but
 * the first. */
static void read_entries(struct tls_file *f, const PKCS12 *p12, const char *password)
{
    STACK_OF(PKCS7) *safes = PKCS12_unpack_authsafes(p12);
    int key_count = 0;
    f->trusted = sk_X509_new_null();
    xalloc_check(f->trusted != NULL);
    for (int i = 0; i < sk_PKCS7_num(safes); i++) {
        STACK_OF(PKCS12_SAFEBAG) *bags = unpack_bags(sk_PKCS7_value(safes, i), password);
        for (int k = 0; k < sk_PKCS12_SAFEBAG_num(bags); k++) {
            const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, k);
            if (is_trusted_entry(bag)) {
                add(f->trusted, PKCS12_SAFEBAG_get1_cert(bag));
            } else if (PKCS12_SAFEBAG_get_nid(bag) == NID_pkcs8ShroudedKeyBag && key_count++ > 0) {
                add_key(f, decrypt_key(bag, password));
            }
        }
        sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    }
    sk_PKCS7_pop_free(safes, PKCS7_free);
}

/* Loads OpenSSL's legacy provider, which contains RC2. Java's keytool encrypted certificates with
 * RC2 until Java 16. */
static OSSL_PROVIDER *load_legacy_provider(void)
{
    char *modules = install_path_of_modules((const void *)OSSL_PROVIDER_try_load);
    char *name = modules != NULL ? xasprintf("%s/legacy.so", modules) : xstrdup("legacy");
    OSSL_PROVIDER *legacy = OSSL_PROVIDER_try_load(NULL, name, 1);
    free(name);
    free(modules);
    return legacy;
}

static bool read_pkcs12(const struct input *in, PKCS12 *p12)
{
    struct tls_file *f = in->out;
    OSSL_PROVIDER *legacy = load_legacy_provider();
    X509 *own = NULL;
    STACK_OF(X509) *others = NULL;
    bool ok = PKCS12_parse(p12, in->password, &f->key, &own, &others);
    if (ok) {
        add(f->certificates, own);
        while (sk_X509_num(others) > 0) {
            add(f->certificates, sk_X509_shift(others));
        }
        read_entries(f, p12, in->password);
    } else if (ERR_GET_REASON(ERR_peek_last_error()) == PKCS12_R_MAC_VERIFY_FAILURE) {
        fail(in, "its password does not open it");
    } else {
        fail(in, openssl_reason());
    }
    sk_X509_pop_free(others, X509_free);
    if (legacy) {
        OSSL_PROVIDER_unload(legacy);
    }
    return ok;
}

/* ---- DER ------------------------------------------------------------------------------------- */

static bool read_der_key(const struct input *in, const uint8_t *object, long len)
{
    const uint8_t *at = object;
    X509_SIG *encrypted = d2i_X509_SIG(NULL, &at, len);
    PKCS8_PRIV_KEY_INFO *info = encrypted ? PKCS8_decrypt(encrypted, in->password, -1) : NULL;
    at = object;
    EVP_PKEY *key = info ? EVP_PKCS82PKEY(info) : d2i_AutoPrivateKey(NULL, &at, len);
    bool is_key = add_key(in->out, key) || encrypted;
    PKCS8_PRIV_KEY_INFO_free(info);
    X509_SIG_free(encrypted);
    return is_key;
}

static bool read_der_object(const struct input *in, const uint8_t *object, long len)
{
    const uint8_t *certificate = object;
    const uint8_t *bundle = object;
    return add(in->out->certificates, d2i_X509(NULL, &certificate, len)) ||
           add_pkcs7(in->out->certificates, d2i_PKCS7(NULL, &bundle, len)) ||
           read_der_key(in, object, len);
}

/* Reads a file that holds one DER object, or several concatenated DER objects. */
static bool read_der(const struct input *in)
{
    const uint8_t *end = in->bytes + in->len;
    for (const uint8_t *at = in->bytes; at < end;) {
        const uint8_t *object = at;
        ASN1_TYPE *any = d2i_ASN1_TYPE(NULL, &at, end - object);
        bool ok = any && read_der_object(in, object, at - object);
        ASN1_TYPE_free(any);
        if (!ok) {
            *in->error = xasprintf("%s: cannot decode the DER or PKCS12 data at byte %td: it is "
                                   "truncated, or neither a certificate nor a private key",
                                   in->path, object - in->bytes);
            return false;
        }
    }
    return true;
}

/* ---- the file -------------------------------------------------------------------------------- */

static bool read_content(const struct input *in)
{
    size_t len = (size_t)in->len;
    if (len == 0) {
        return fail(in, "the file is empty");
    }
    if (len >= 4 && (memcmp(in->bytes, "\xfe\xed\xfe\xed", 4) == 0 ||
                     memcmp(in->bytes, "\xce\xce\xce\xce", 4) == 0)) {
        return fail(in, "JKS is Java's own format, which only Java reads; convert it with "
                        "keytool -importkeystore -deststoretype PKCS12");
    }
    const uint8_t *at = in->bytes;
    PKCS12 *p12 = d2i_PKCS12(NULL, &at, in->len);
    if (p12) {
        bool ok = read_pkcs12(in, p12);
        PKCS12_free(p12);
        return ok;
    }
    /* Check both the first bytes and the PEM markers, because neither alone tells DER from PEM. A
     * DER certificate may contain PEM text in an extension. A PEM file may begin with '0', which is
     * also the first byte of a DER sequence. */
    bool is_text = pem_text_has_marker(in->bytes, len);
    if (in->bytes[0] == DER_SEQUENCE && (!is_text || in->bytes[1] >= 0x80)) {
        return read_der(in);
    }
    if (!is_text && memchr(in->bytes, '\0', len)) {
        return fail(in, "unknown format: not DER or PKCS12, and as PEM it " TEXT_FILE_NUL_FAULT);
    }
    return is_text ? read_pem(in)
                   : fail(in, "unknown format: neither PEM (no -----BEGIN line), DER nor PKCS12");
}

/* Copies the contents of fd to the BIO. Returns NULL on success, or a message that gives the cause
 * of the failure. */
static const char *copy_file(int fd, BIO *to)
{
    struct stat st;
    if (fstat(fd, &st) == 0 && (S_ISCHR(st.st_mode) || S_ISBLK(st.st_mode))) {
        return "is a device, not a file";
    }
    char chunk[4096];
    ssize_t got = 0;
    while (BIO_ctrl_pending(to) <= FILE_BYTES_MAX &&
           (got = TEMP_FAILURE_RETRY(read(fd, chunk, sizeof(chunk)))) > 0) {
        xalloc_check(BIO_write(to, chunk, (int)got) == got);
    }
    const char *why = got < 0 ? strerror(errno) : got > 0 ? "is larger than 16 MiB" : NULL;
    OPENSSL_cleanse(chunk, sizeof(chunk));
    return why;
}

bool tls_file_read(struct tls_file *f, const char *path, const char *password, char **error)
{
    struct input in = { .path = path, .password = password, .out = f, .error = error };
    *f = (struct tls_file){ .certificates = sk_X509_new_null() };
    /* OpenSSL wipes the old buffer of a memory BIO when the BIO grows or is freed. */
    BIO *content = BIO_new(BIO_s_mem());
    xalloc_check(f->certificates && content);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    const char *why = fd < 0 ? strerror(errno) : copy_file(fd, content);
    if (fd >= 0) {
        close(fd);
    }
    char *bytes = NULL;
    in.len = BIO_get_mem_data(content, &bytes);
    in.bytes = (const uint8_t *)bytes;
    ERR_clear_error();
    char *shown = fd < 0 ? redact_path(path) : NULL;
    in.path = shown ? shown : path;
    bool ok = why ? fail(&in, why) : read_content(&in);
    free(shown);
    ERR_clear_error();
    BIO_free(content);
    return ok;
}

EVP_PKEY *tls_file_find_key(const struct tls_file *f, const X509 *certificate)
{
    EVP_PKEY *const *later = (const void *)f->later_keys.data;
    size_t count = f->later_keys.len / sizeof(EVP_PKEY *);
    EVP_PKEY *key = f->key;
    for (size_t i = 0; key && X509_check_private_key(certificate, key) != 1; i++) {
        key = i < count ? later[i] : NULL;
    }
    ERR_clear_error();
    return key;
}

void tls_file_fini(struct tls_file *f)
{
    EVP_PKEY **later = (void *)f->later_keys.data;
    for (size_t i = 0; i < f->later_keys.len / sizeof(EVP_PKEY *); i++) {
        EVP_PKEY_free(later[i]);
    }
    buf_fini(&f->later_keys);
    EVP_PKEY_free(f->key);
    sk_X509_pop_free(f->certificates, X509_free);
    sk_X509_pop_free(f->trusted, X509_free);
    *f = (struct tls_file){ .key = NULL };
}
