/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_TLS_VALIDITY_H
#define COMMON_SECURITY_TLS_VALIDITY_H

/* The validity period of a key store, and what follows from it. Times are seconds since 1970. No clock; any thread. */
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>

/* The period in which the certificate and its intermediate CAs are all valid. All 0: there is no certificate. */
struct tls_validity {
    int64_t not_before_s;
    int64_t not_after_s;
    int64_t warn_from_s; /* 30 days before the end, or a quarter of the lifetime if that is less */
    bool is_ended_by_ca; /* not_after_s is that of an intermediate CA */
};

enum tls_validity_state { TLS_VALID, TLS_EXPIRES_SOON, TLS_EXPIRED, TLS_NOT_YET_VALID };

/* Limits warnings to one a day for each certificate and state. Starts as all 0. */
struct tls_validity_warning {
    enum tls_validity_state state;
    int64_t not_after_s;
    int64_t warned_s;
};

/* Of the certificate that ctx presents. Root CAs and CAs in the trust store of ctx do not count: their dates are not verified. */
struct tls_validity tls_validity_of(SSL_CTX *ctx);
enum tls_validity_state tls_validity_state(const struct tls_validity *v, int64_t now_s);

/* A certificate that peers would refuse never replaces one that they accept. */
bool tls_validity_may_replace(const struct tls_validity *current, const struct tls_validity *next,
                              int64_t now_s);

/* "PATH: the certificate expired on ...; renew it", which the caller frees. NULL in the state TLS_VALID. */
char *tls_validity_describe(const struct tls_validity *v, const char *path, int64_t now_s);
/* Whether to log that text now. If so, w records it. */
bool tls_validity_warning_is_due(struct tls_validity_warning *w, const struct tls_validity *v,
                                 int64_t now_s);

#endif
