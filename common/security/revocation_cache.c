/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/revocation_cache.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "common/security/http_fetch.h"

enum { LIST_KEPT_MS = 30 * 1000, SILENCE_MS = 5 * 1000 };
enum { LIST_BYTES_MAX = 32 * 1024 * 1024, LIST_WAIT_MS = 15 * 1000 };
enum { ANSWER_BYTES_MAX = 100 * 1024, ANSWER_WAIT_MS = 3000 };

static void forget(struct revocation_endpoint *one)
{
    free(one->url);
    X509_free(one->issuer);
    X509_CRL_free(one->list);
    *one = (struct revocation_endpoint){ .url = NULL };
}

void revocation_cache_init(struct revocation_cache *a, const atomic_bool *is_stopping)
{
    *a = (struct revocation_cache){ .is_stopping = is_stopping };
    pthread_mutex_init(&a->lock, NULL);
}

void revocation_cache_fini(struct revocation_cache *a)
{
    for (int i = 0; i < REVOCATION_ENDPOINTS_MAX; i++) {
        forget(&a->known[i]);
    }
    pthread_mutex_destroy(&a->lock);
}

static bool matches(const struct revocation_endpoint *one, const char *url, const X509 *issuer)
{
    return one->url && strcmp(one->url, url) == 0 &&
           (one->issuer && issuer ? X509_cmp(one->issuer, issuer) == 0 : one->issuer == issuer);
}

/* Returns the cache entry for this URL and issuer, and creates it if necessary. If the cache is
 * full, a new entry evicts the entry whose last request is oldest. The caller must hold the
 * lock. */
static struct revocation_endpoint *find(struct revocation_cache *a, const char *url, X509 *issuer)
{
    struct revocation_endpoint *one = &a->known[0];
    for (int i = 0; i < REVOCATION_ENDPOINTS_MAX; i++) {
        if (matches(&a->known[i], url, issuer)) {
            return &a->known[i];
        }
        if (a->known[i].asked_ms < one->asked_ms) {
            one = &a->known[i];
        }
    }
    forget(one);
    one->url = xstrdup(url);
    one->issuer = issuer && X509_up_ref(issuer) ? issuer : NULL;
    return one;
}

static bool was_asked_within(const struct revocation_endpoint *one, int ms)
{
    return one->asked_ms > 0 && clock_now_ms() - one->asked_ms < ms;
}

static void note_asked(struct revocation_endpoint *one, bool has_answered)
{
    one->asked_ms = clock_now_ms();
    one->is_silent = !has_answered;
    ERR_clear_error();
}

/* Downloading a large CRL may take longer than a TLS connection waits. The download then continues,
 * so that the CRL is available for the next connection. */
X509_CRL *revocation_cache_fetch_crl(const struct revocation_cache *a, const char *url)
{
    const struct http_fetch_request request = { .url = url,
                                                .bytes_max = LIST_BYTES_MAX,
                                                .wait_ms = LIST_WAIT_MS,
                                                .is_stopping = a->is_stopping };
    BIO *body = http_fetch(&request);
    X509_CRL *list = body ? d2i_X509_CRL_bio(body, NULL) : NULL;
    if (body && !list && BIO_reset(body) == 1) {
        list =
            /* The empty password keeps OpenSSL from prompting for one. */
            PEM_read_bio_X509_CRL(body, NULL, NULL, (void *)"");
    }
    BIO_free(body);
    ERR_clear_error();
    return list;
}

X509_CRL *revocation_cache_find_crl(struct revocation_cache *a, const char *url, X509 *issuer,
                                    bool *is_due)
{
    pthread_mutex_lock(&a->lock);
    const struct revocation_endpoint *one = find(a, url, issuer);
    *is_due = !was_asked_within(one, one->list ? LIST_KEPT_MS : SILENCE_MS);
    X509_CRL *list = one->list && X509_CRL_up_ref(one->list) ? one->list : NULL;
    pthread_mutex_unlock(&a->lock);
    return list;
}

void revocation_cache_add_crl(struct revocation_cache *a, const char *url, X509 *issuer,
                              X509_CRL *verified)
{
    pthread_mutex_lock(&a->lock);
    struct revocation_endpoint *one = find(a, url, issuer);
    note_asked(one, verified != NULL);
    if (verified && X509_CRL_up_ref(verified)) {
        X509_CRL_free(one->list);
        one->list = verified;
    }
    pthread_mutex_unlock(&a->lock);
}

BIO *revocation_cache_query(struct revocation_cache *a, const char *url, BIO *request)
{
    pthread_mutex_lock(&a->lock);
    const struct revocation_endpoint *one = find(a, url, NULL);
    bool is_skipped = one->is_silent && was_asked_within(one, SILENCE_MS);
    pthread_mutex_unlock(&a->lock);
    if (is_skipped) {
        return NULL;
    }
    const struct http_fetch_request r = { .url = url,
                                          .body = request,
                                          .body_type = "application/ocsp-request",
                                          .type = "application/ocsp-response",
                                          .bytes_max = ANSWER_BYTES_MAX,
                                          .wait_ms = ANSWER_WAIT_MS,
                                          .is_stopping = a->is_stopping };
    BIO *answer = http_fetch(&r);
    pthread_mutex_lock(&a->lock);
    note_asked(find(a, url, NULL), answer != NULL);
    pthread_mutex_unlock(&a->lock);
    return answer;
}
