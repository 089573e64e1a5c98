/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_REVOCATION_CACHE_H
#define COMMON_SECURITY_REVOCATION_CACHE_H

/*
 * Queries CRL and OCSP endpoints over HTTP or HTTPS, and caches CRLs. An unreachable endpoint is skipped for a few seconds,
 * so that it does not delay every connection. Thread-safe; the lock is not held during a request. Requests can block
 * for seconds, so never call them from the event loop.
 */
#include <openssl/x509.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { REVOCATION_ENDPOINTS_MAX = 128 };

/* The clock skew that is tolerated for CRLs and OCSP responses, as in Java. */
enum { REVOCATION_SKEW_S = 15 * 60 };

/* The status of a certificate according to its CA. */
enum revocation_status { REVOCATION_UNKNOWN, REVOCATION_NONE, REVOCATION_REVOKED };

struct revocation_endpoint {
    char *url;        /* owned; NULL: free */
    X509 *issuer;     /* owned; CAs may share a URL. NULL for an OCSP responder */
    X509_CRL *list;   /* owned; the last verified one, or NULL */
    int64_t asked_ms; /* monotonic; 0: never */
    bool is_silent;   /* the last request returned nothing usable */
};

struct revocation_cache {
    pthread_mutex_t lock; /* of known */
    struct revocation_endpoint known[REVOCATION_ENDPOINTS_MAX];
    const atomic_bool *is_stopping; /* borrowed; cancels requests */
};

void revocation_cache_init(struct revocation_cache *a, const atomic_bool *is_stopping);
void revocation_cache_fini(struct revocation_cache *a);

/* The cached CRL, which the caller frees, or NULL. *is_due: it is time to fetch it, which is every 30 seconds. */
X509_CRL *revocation_cache_find_crl(struct revocation_cache *a, const char *url, X509 *issuer,
                                    bool *is_due);
/* Downloads a CRL in DER or PEM, which is not verified and not cached. The caller frees it. NULL on failure. */
X509_CRL *revocation_cache_fetch_crl(const struct revocation_cache *a, const char *url);
/* Records the result of a fetch. verified is borrowed; NULL: the fetch failed, and the cached CRL stays. */
void revocation_cache_add_crl(struct revocation_cache *a, const char *url, X509 *issuer,
                              X509_CRL *verified);
/* Sends the DER of an OCSP request to url. The answer's DER, which the caller frees; NULL: there is none. */
BIO *revocation_cache_query(struct revocation_cache *a, const char *url, BIO *request);

#endif
