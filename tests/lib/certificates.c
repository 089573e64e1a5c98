/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/certificates.h"

#include <dirent.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/assert.h"
#include "common/xalloc.h"
#include "tests/lib/timeout.h"

enum { DAY_S = 24 * 3600 };

EVP_PKEY *certificates_make_key(void)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    zk_assert(key != NULL);
    return key;
}

static void add_extension(X509 *x, int nid, const char *value)
{
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, NULL, nid, value);
    zk_assert(e && X509_add_ext(x, e, -1) == 1);
    X509_EXTENSION_free(e);
}

static X509 *make(EVP_PKEY *key, const struct name_part *subject)
{
    static long serial = 1;
    X509 *x = X509_new();
    X509_set_version(x, 2);
    ASN1_INTEGER_set(X509_get_serialNumber(x), serial++);
    X509_gmtime_adj(X509_getm_notBefore(x), -DAY_S);
    X509_gmtime_adj(X509_getm_notAfter(x), DAY_S);
    X509_set_pubkey(x, key);
    for (const struct name_part *p = subject; p->type; p++) {
        zk_assert(X509_NAME_add_entry_by_txt(X509_get_subject_name(x), p->type, p->asn1_type,
                                             (const unsigned char *)p->value, -1, -1, p->set) == 1);
    }
    return x;
}

X509 *certificates_make(const struct certificates *c, EVP_PKEY *key, const struct name_part *subject,
                        const char *san)
{
    X509 *x = make(key, subject);
    X509_set_issuer_name(x, X509_get_subject_name(c->authority));
    if (san) {
        add_extension(x, NID_subject_alt_name, san);
    }
    zk_assert(X509_sign(x, c->key, EVP_sha256()) > 0);
    return x;
}

char *certificates_path(const struct certificates *c, const char *name)
{
    return xasprintf("%s/%s", c->dir, name);
}

static FILE *create(const char *path)
{
    FILE *f = fopen(path, "we");
    zk_assert(f != NULL);
    return f;
}

void certificates_init(struct certificates *c)
{
    const struct name_part subject[] = { { "CN", MBSTRING_UTF8, "an authority", 0 }, { 0 } };
    strcpy(c->dir, "/tmp/certificates.XXXXXX");
    zk_assert(mkdtemp(c->dir) != NULL);
    c->key = certificates_make_key();
    c->authority = make(c->key, subject);
    X509_set_issuer_name(c->authority, X509_get_subject_name(c->authority));
    add_extension(c->authority, NID_basic_constraints, "critical,CA:TRUE");
    zk_assert(X509_sign(c->authority, c->key, EVP_sha256()) > 0);
    char *path = certificates_path(c, "ca.pem");
    FILE *f = create(path);
    zk_assert(PEM_write_X509(f, c->authority) == 1);
    fclose(f);
    free(path);
}

char *certificates_write(const struct certificates *c, const char *name, const char *san,
                         const char *password)
{
    const struct name_part subject[] = { { "CN", MBSTRING_UTF8, name, 0 }, { 0 } };
    EVP_PKEY *key = certificates_make_key();
    X509 *x = certificates_make(c, key, subject, san);
    char *path = xasprintf("%s/%s.pem", c->dir, name);
    FILE *f = create(path);
    zk_assert(PEM_write_PrivateKey(f, key, password ? EVP_aes_128_cbc() : NULL,
                                   (const unsigned char *)password,
                                   password ? (int)strlen(password) : 0, NULL, NULL) == 1);
    zk_assert(PEM_write_X509(f, x) == 1);
    fclose(f);
    X509_free(x);
    EVP_PKEY_free(key);
    return path;
}

void certificates_fini(struct certificates *c)
{
    DIR *dir = opendir(c->dir);
    struct dirent *entry;
    zk_assert(dir != NULL);
    while ((entry = readdir(dir)) != NULL) {
        if (entry->d_name[0] != '.') {
            unlinkat(dirfd(dir), entry->d_name, 0);
        }
    }
    closedir(dir);
    rmdir(c->dir);
    X509_free(c->authority);
    EVP_PKEY_free(c->key);
}

struct tls_options certificates_options(const struct certificates *c, const char *name,
                                        int client_auth)
{
    return (struct tls_options){
        .key_store.location = xasprintf("%s/%s.pem", c->dir, name),
        .trust_store.location = certificates_path(c, "ca.pem"),
        .client_auth = client_auth,
        .handshake_timeout_ms = TEST_TIMEOUT_MS,
        .verifies_hostname = true,
    };
}

void certificates_free_options(struct tls_options *o)
{
    free(o->key_store.location);
    free(o->trust_store.location);
}
