/* SPDX-License-Identifier: Apache-2.0 */
#define OPENSSL_API_COMPAT 30000 /* OpenSSL 4 deprecates X509_cmp_time */
#include "common/security/crl.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <strings.h>

#include "common/clock.h"
#include "common/xalloc.h"

/* An OpenSSL verify callback that ignores errors about validity dates. The TLS handshake has
 * already checked the dates of the certificates, and check_dates checks the dates of the CRL. */
static int on_verified(int ok, X509_STORE_CTX *ctx)
{
    int error = X509_STORE_CTX_get_error(ctx);
    if (!ok && (error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID ||
                error == X509_V_ERR_CRL_HAS_EXPIRED || error == X509_V_ERR_CRL_NOT_YET_VALID)) {
        X509_STORE_CTX_set_error(ctx, X509_V_OK);
        return 1;
    }
    return ok;
}

/* Checks that the CRL is currently valid, and returns X509_V_OK or an X509_V_ERR code. This
 * replaces OpenSSL's own check, which tolerates no clock skew and accepts a CRL without nextUpdate
 * forever. */
static int check_dates(const X509_CRL *list)
{
    time_t latest = clock_wall_ms() / 1000 + REVOCATION_SKEW_S;
    time_t earliest = clock_wall_ms() / 1000 - REVOCATION_SKEW_S;
    if (!X509_CRL_get0_nextUpdate(list)) {
        return X509_V_ERR_ERROR_IN_CRL_NEXT_UPDATE_FIELD;
    }
    if (X509_cmp_time(X509_CRL_get0_lastUpdate(list), &latest) >= 0) {
        return X509_V_ERR_CRL_NOT_YET_VALID;
    }
    return X509_cmp_time(X509_CRL_get0_nextUpdate(list), &earliest) > 0
               ? X509_V_OK
               : X509_V_ERR_CRL_HAS_EXPIRED;
}

/* Verifies the certificate against its issuer and this one CRL. This includes checking that the
 * issuer signed the CRL, that the CRL is current, and that its scope covers the certificate.
 * Returns X509_V_OK or an X509_V_ERR code. */
static int verify(X509 *certificate, X509 *issuer, X509_CRL *list)
{
    int error = check_dates(list);
    if (error != X509_V_OK) {
        return error;
    }
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    STACK_OF(X509) *issuers = sk_X509_new_null();
    STACK_OF(X509_CRL) *lists = sk_X509_CRL_new_null();
    xalloc_check(store && ctx && issuers && lists);
    xalloc_check(sk_X509_push(issuers, issuer) && sk_X509_CRL_push(lists, list));
    error = X509_V_ERR_UNSPECIFIED;
    if (X509_STORE_CTX_init(ctx, store, certificate, NULL) == 1) {
        X509_STORE_CTX_set0_trusted_stack(ctx, issuers);
        X509_STORE_CTX_set0_crls(ctx, lists);
        X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_CRL_CHECK);
        X509_STORE_CTX_set_verify_cb(ctx, on_verified);
        error = X509_verify_cert(ctx) == 1 ? X509_V_OK : X509_STORE_CTX_get_error(ctx);
    }
    X509_STORE_CTX_free(ctx);
    X509_STORE_free(store);
    sk_X509_free(issuers);
    sk_X509_CRL_free(lists);
    ERR_clear_error();
    return error;
}

/* Returns true if the cached CRL is still valid and is newer than `list`, the CRL that was just
 * downloaded. This check keeps a stale proxy or a replayed response from undoing a revocation. */
static bool is_superseded(const X509_CRL *list, const X509_CRL *cached)
{
    return cached && check_dates(cached) == X509_V_OK &&
           ASN1_TIME_compare(X509_CRL_get0_lastUpdate(list), X509_CRL_get0_lastUpdate(cached)) < 0;
}

/*
 * Returns the CRL to use for url, or NULL if there is none. The caller frees the result.
 *
 * The CRL is downloaded again when a refresh is due, and the download replaces the cached CRL only
 * if it passes verification. If it fails and no CRL is cached, the download is returned anyway. The
 * caller then verifies it too, and so gets the error to report.
 */
static X509_CRL *current_list(struct revocation_cache *a, const char *url, X509 *certificate,
                              X509 *issuer)
{
    bool is_due = false;
    X509_CRL *cached = revocation_cache_find_crl(a, url, issuer, &is_due);
    if (!is_due) {
        return cached;
    }
    X509_CRL *fetched = revocation_cache_fetch_crl(a, url);
    int error = fetched ? verify(certificate, issuer, fetched) : X509_V_ERR_UNABLE_TO_GET_CRL;
    /* Look up the cached CRL again, because another thread may have fetched a newer CRL in the
     * meantime. */
    X509_CRL_free(cached);
    cached = revocation_cache_find_crl(a, url, issuer, &is_due);
    bool is_good =
        (error == X509_V_OK || error == X509_V_ERR_CERT_REVOKED) && !is_superseded(fetched, cached);
    revocation_cache_add_crl(a, url, issuer, is_good ? fetched : NULL);
    if (is_good || !cached) {
        X509_CRL_free(cached);
        return fetched;
    }
    X509_CRL_free(fetched);
    return cached;
}

static bool is_readable(const char *url)
{
    return strncasecmp(url, "http://", strlen("http://")) == 0 ||
           strncasecmp(url, "https://", strlen("https://")) == 0;
}

static enum revocation_status look_at(struct revocation_cache *a, const char *url,
                                      X509 *certificate, X509 *issuer, const char **why)
{
    if (!is_readable(url)) {
        *why = "its CRL distribution point is not an http or https URL";
        return REVOCATION_UNKNOWN;
    }
    X509_CRL *list = current_list(a, url, certificate, issuer);
    if (!list) {
        *why = "no valid CRL could be fetched";
        return REVOCATION_UNKNOWN;
    }
    int error = verify(certificate, issuer, list);
    X509_CRL_free(list);
    if (error == X509_V_OK) {
        return REVOCATION_NONE;
    }
    *why = X509_verify_cert_error_string(error);
    return error == X509_V_ERR_CERT_REVOKED ? REVOCATION_REVOKED : REVOCATION_UNKNOWN;
}

/* ---- distribution points --------------------------------------------------------------------- */

enum { URLS_MAX = 16 };

/* Stores the URLs of the CRL distribution points in urls, and returns their number. Each URL leads
 * to a CRL of the same CA. The strings are borrowed from points. */
static size_t find_urls(const CRL_DIST_POINTS *points, const char *urls[URLS_MAX])
{
    enum { FULL_NAME = 0 };
    size_t count = 0;
    for (int i = 0; i < sk_DIST_POINT_num(points); i++) {
        const DIST_POINT_NAME *point = sk_DIST_POINT_value(points, i)->distpoint;
        const GENERAL_NAMES *names =
            point && point->type == FULL_NAME ? point->name.fullname : NULL;
        for (int k = 0; k < sk_GENERAL_NAME_num(names) && count < URLS_MAX; k++) {
            const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, k);
            if (name->type == GEN_URI) {
                urls[count++] =
                    (const char *)ASN1_STRING_get0_data(name->d.uniformResourceIdentifier);
            }
        }
    }
    return count;
}

static CRL_DIST_POINTS *points_of(const X509 *certificate)
{
    return X509_get_ext_d2i(certificate, NID_crl_distribution_points, NULL, NULL);
}

/* Tries the certificate's CRL URLs in order, and stops at the first that yields a usable CRL. */
enum revocation_status crl_look_up(struct revocation_cache *a, X509 *certificate, X509 *issuer,
                                   const char **why)
{
    const char *urls[URLS_MAX];
    enum revocation_status status = REVOCATION_UNKNOWN;
    CRL_DIST_POINTS *points = points_of(certificate);
    size_t count = find_urls(points, urls);
    *why = "it has no CRL distribution point";
    for (size_t i = 0; i < count && status == REVOCATION_UNKNOWN; i++) {
        status = look_at(a, urls[i], certificate, issuer, why);
    }
    CRL_DIST_POINTS_free(points);
    return status;
}

char *crl_find_unreadable(const X509 *certificate)
{
    const char *urls[URLS_MAX];
    CRL_DIST_POINTS *points = points_of(certificate);
    size_t count = find_urls(points, urls);
    size_t i = 0;
    while (i < count && !is_readable(urls[i])) {
        i++;
    }
    char *url = count > 0 && i == count ? xstrdup(urls[0]) : NULL;
    CRL_DIST_POINTS_free(points);
    return url;
}
