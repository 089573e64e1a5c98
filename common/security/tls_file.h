/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_TLS_FILE_H
#define COMMON_SECURITY_TLS_FILE_H

/*
 * Reads the certificates and the private key in a file. The content decides the format: PEM, DER, PKCS7 in either, or
 * PKCS12. JKS is refused with the command that converts it. Any thread.
 */
#include <openssl/x509.h>
#include <stdbool.h>

/* All owned. */
struct tls_file {
    EVP_PKEY *key;                 /* NULL: there is none, or the password does not decrypt it */
    STACK_OF(X509) * certificates; /* in the file's order; PKCS12: the key's own first */
    STACK_OF(X509) *
        trusted; /* PKCS12: those that keytool marked as trusted entries; other formats: NULL */
};

/* password: "" if there is none. False: *error, which the caller frees, has the path, the line if there is one, and the
 * cause. Call tls_file_fini in either case. */
bool tls_file_read(struct tls_file *f, const char *path, const char *password, char **error);
void tls_file_fini(struct tls_file *f);

#endif
