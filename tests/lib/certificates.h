/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_LIB_CERTIFICATES_H
#define TESTS_LIB_CERTIFICATES_H

/* An authority, and certificates that it signs, as files in a directory of their own under /tmp. Everything that goes
 * wrong is an assertion. */
#include <openssl/x509.h>

#include "common/security/tls_options.h"

struct certificates {
    char dir[32];
    EVP_PKEY *key; /* the authority's */
    X509 *authority;
};

/* Makes the directory and ca.pem in it. */
void certificates_init(struct certificates *c);
/* Removes the directory and what is in it. */
void certificates_fini(struct certificates *c);

/* One part of a subject for certificates_make; set: 0 begins a new part, -1 belongs to the one before. */
struct name_part {
    const char *type; /* NULL ends the list */
    int asn1_type;    /* MBSTRING_UTF8, V_ASN1_... */
    const char *value;
    int set;
};

/* A certificate with these names; san as in openssl's configuration, NULL: none. The caller frees it. */
X509 *certificates_make(const struct certificates *c, EVP_PKEY *key, const struct name_part *subject,
                        const char *san);
EVP_PKEY *certificates_make_key(void);
/* DIR/name.pem with a key and a certificate of CN=name; password: of the key, or NULL. Returns the
 * path, which the caller frees. */
char *certificates_write(const struct certificates *c, const char *name, const char *san,
                         const char *password);
/* DIR/name, which the caller frees. */
char *certificates_path(const struct certificates *c, const char *name);

/* Options with the key store name.pem and the authority as trust store; freed with certificates_free_options. */
struct tls_options certificates_options(const struct certificates *c, const char *name,
                                        int client_auth);
void certificates_free_options(struct tls_options *o);

#endif
