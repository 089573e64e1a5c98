/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_TLS_VALIDITY_H
#define COMMON_SECURITY_TLS_VALIDITY_H

/* Computes the validity period of a key store's certificate, and decides when to warn about it and
 * whether a new certificate may replace it. Times are in seconds since 1970. The caller passes in
 * the current time, and any thread may call these functions. */
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>

/* The period in which a certificate and its intermediate CAs are all valid. All fields are 0 if
 * there is no certificate. */
struct tls_validity {
    int64_t not_before_s;
    int64_t not_after_s;
    /* The time at which expiry warnings begin. This is 30 days before not_after_s. For a
     * certificate with a lifetime of less than 120 days, the warnings begin when a quarter of the
     * lifetime is left. */
    int64_t warn_from_s;
    bool is_ended_by_ca; /* true if not_after_s is the expiry of an intermediate CA */
};

enum tls_validity_state { TLS_VALID, TLS_EXPIRES_SOON, TLS_EXPIRED, TLS_NOT_YET_VALID };

/* Remembers the last warning, so that the same warning about a certificate is logged at most once a
 * day. Initialize it to all zeros. */
struct tls_validity_warning {
    enum tls_validity_state state;
    int64_t not_after_s;
    int64_t warned_s;
};

/* Returns the validity period of the certificate chain that ctx presents. Root CAs and the CAs in
 * the trust store of ctx are left out, because their dates are not verified. */
struct tls_validity tls_validity_of(SSL_CTX *ctx);
enum tls_validity_state tls_validity_state(const struct tls_validity *v, int64_t now_s);

/* Returns true if a new certificate may replace the current certificate, given the validity periods
 * of both. A certificate that is expired or not yet valid never replaces a valid certificate. */
bool tls_validity_may_replace(const struct tls_validity *current, const struct tls_validity *next,
                              int64_t now_s);

/* Returns a warning such as "PATH: the certificate expired on ...; renew it", which the caller
 * frees. Returns NULL if the state is TLS_VALID. */
char *tls_validity_describe(const struct tls_validity *v, const char *path, int64_t now_s);
/* Returns true if the caller should log the warning from tls_validity_describe now, and in that
 * case records the warning in w. */
bool tls_validity_warning_is_due(struct tls_validity_warning *w, const struct tls_validity *v,
                                 int64_t now_s);

#endif
