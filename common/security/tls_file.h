/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_TLS_FILE_H
#define COMMON_SECURITY_TLS_FILE_H

/*
 * Reads the certificates and the private key from a file. The format is detected from the content,
 * and may be PEM, DER, PKCS7 (in PEM or DER) or PKCS12. A JKS file is rejected with an error that
 * gives the command to convert it. Any thread may use this module.
 */
#include <openssl/x509.h>
#include <stdbool.h>

#include "common/buf.h"

/* The contents of a key store or trust store file. The struct owns all of its members. */
struct tls_file {
    /* The first private key that the password decrypts, or NULL. */
    EVP_PKEY *key;
    struct buf later_keys; /* an array of EVP_PKEY * */
    /* The certificates in the order of the file, except that for PKCS12 the private key's
     * certificate comes first. */
    STACK_OF(X509) * certificates;
    /* For PKCS12, the certificates that keytool marked as trusted. NULL for other formats. */
    STACK_OF(X509) * trusted;
};

/* Reads the file at path into f. Pass "" as the password if there is none. On failure, returns
 * false and sets *error to a message that the caller frees. The message gives the path, the line
 * number if there is one, and the cause. Call tls_file_fini whether or not the call succeeded. */
bool tls_file_read(struct tls_file *f, const char *path, const char *password, char **error);
void tls_file_fini(struct tls_file *f);

/* Returns the file's private key that belongs to the certificate, or NULL. The key is borrowed. */
EVP_PKEY *tls_file_find_key(const struct tls_file *f, const X509 *certificate);

#endif
