/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_TLS_CONTEXT_H
#define COMMON_SECURITY_TLS_CONTEXT_H

/*
 * What all TLS connections of one kind of port share: our key and certificates, the authorities, the
 * protocols and cipher suites. Immutable; each connection holds a reference to the one that it began
 * with, so that another can take its place at any time. Any thread.
 */
#include <openssl/ssl.h>
#include <stdatomic.h>

#include "common/security/tls_options.h"
#include "common/security/tls_validity.h"

struct tls_context {
    atomic_int refcount;
    SSL_CTX *ctx;      /* owned */
    BIO_METHOD *bytes; /* owned; of the BIOs that lead to a struct tls */
    int accept_verify; /* SSL_VERIFY_*: what who connects to us must show */
    struct tls_validity validity; /* of the key store */
};

/* Reads the files. NULL on failure, and *error says why in one line, which the caller frees. */
struct tls_context *tls_context_load(const struct tls_options *o, char **error);
/* Moves the reference next to *current, which may be NULL. False, and nothing changes, if that would replace a valid
 * certificate with one that has expired or is not valid yet. */
bool tls_context_replace(struct tls_context **current, struct tls_context *next, int64_t now_s);
struct tls_context *tls_context_ref(struct tls_context *c);
/* Fine for NULL. */
void tls_context_unref(struct tls_context *c);

#endif
