/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_REVOCATION_CACHE_H
#define COMMON_SECURITY_REVOCATION_CACHE_H

/*
 * Queries CRL and OCSP endpoints over HTTP or HTTPS, and caches CRLs. An unreachable endpoint is
 * skipped for a few seconds, so that it does not delay every connection. This module is
 * thread-safe, and does not hold its lock during a request. A request can block for seconds, so
 * never make one from the event loop.
 */
#include <openssl/x509.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { REVOCATION_ENDPOINTS_MAX = 128 };

/* The clock skew that is tolerated for CRLs and OCSP responses, as in Java. */
enum { REVOCATION_SKEW_S = 15 * 60 };

/* The revocation status of a certificate according to its CA. REVOCATION_NONE means that the
 * certificate is not revoked. */
enum revocation_status { REVOCATION_UNKNOWN, REVOCATION_NONE, REVOCATION_REVOKED };

struct revocation_endpoint {
    char *url; /* owned; NULL if this slot is unused */
    /* The certificate of the CA that issues the CRL (owned), or NULL for an OCSP responder. The
     * issuer is part of the cache key, because several CAs may share a URL. */
    X509 *issuer;
    X509_CRL *list;   /* owned; the last CRL that passed verification, or NULL */
    int64_t asked_ms; /* the monotonic time of the last request, or 0 if there was none */
    bool is_silent;   /* the last request returned nothing usable */
};

struct revocation_cache {
    pthread_mutex_t lock; /* protects the array `known` */
    struct revocation_endpoint known[REVOCATION_ENDPOINTS_MAX];
    const atomic_bool *is_stopping; /* borrowed; setting this flag cancels requests */
};

void revocation_cache_init(struct revocation_cache *a, const atomic_bool *is_stopping);
void revocation_cache_fini(struct revocation_cache *a);

/* Returns the cached CRL for this URL and issuer, or NULL if there is none. The caller frees the
 * result. Sets *is_due to true if it is time to download the CRL again. A download is due every 30
 * seconds, or every 5 seconds while no CRL is cached. */
X509_CRL *revocation_cache_find_crl(struct revocation_cache *a, const char *url, X509 *issuer,
                                    bool *is_due);
/* Downloads a CRL in DER or PEM format, without verifying or caching it. Returns the CRL, which the
 * caller frees, or NULL on failure. */
X509_CRL *revocation_cache_fetch_crl(const struct revocation_cache *a, const char *url);
/* Records the result of a CRL download. `verified` is the new CRL, and the cache takes its own
 * reference to it. If the download failed, pass NULL; the cache then keeps its previous CRL. */
void revocation_cache_add_crl(struct revocation_cache *a, const char *url, X509 *issuer,
                              X509_CRL *verified);
/* Sends a DER-encoded OCSP request to url. Returns the DER-encoded response, which the caller
 * frees, or NULL if the request failed or the responder is being skipped after a recent failure. */
BIO *revocation_cache_query(struct revocation_cache *a, const char *url, BIO *request);

#endif
