/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/tls_validity.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "common/xalloc.h"

enum { DAY_S = 24 * 3600, WARN_S = 30 * DAY_S };

static int64_t seconds_of(const ASN1_TIME *time)
{
    struct tm tm;
    return ASN1_TIME_to_tm(time, &tm) == 1 ? timegm(&tm) : 0;
}

static struct tls_validity validity_of(const X509 *certificate)
{
    struct tls_validity v = { .not_before_s = seconds_of(X509_get0_notBefore(certificate)),
                              .not_after_s = seconds_of(X509_get0_notAfter(certificate)) };
    int64_t quarter_s = (v.not_after_s - v.not_before_s) / 4;
    v.warn_from_s = v.not_after_s - (quarter_s < WARN_S ? quarter_s : WARN_S);
    return v;
}

/* Returns the candidate that issued the certificate, or NULL if there is none. If several
 * candidates match, returns the candidate that expires last. */
static X509 *find_issuer(const STACK_OF(X509) * candidates, X509 *certificate)
{
    X509 *best = NULL;
    for (int i = 0; i < sk_X509_num(candidates); i++) {
        X509 *ca = sk_X509_value(candidates, i);
        if (X509_check_issued(ca, certificate) == X509_V_OK &&
            (!best || validity_of(ca).not_after_s > validity_of(best).not_after_s)) {
            best = ca;
        }
    }
    return best;
}

static void narrow(struct tls_validity *v, const struct tls_validity *ca)
{
    if (ca->not_before_s > v->not_before_s) {
        v->not_before_s = ca->not_before_s;
    }
    if (ca->not_after_s < v->not_after_s) {
        v->not_after_s = ca->not_after_s;
        v->warn_from_s = ca->warn_from_s;
        v->is_ended_by_ca = true;
    }
}

struct tls_validity tls_validity_of(SSL_CTX *ctx)
{
    X509 *certificate = SSL_CTX_get0_certificate(ctx);
    if (!certificate) {
        return (struct tls_validity){ 0 };
    }
    struct tls_validity v = validity_of(certificate);
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(ctx, &chain);
    STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(ctx));
    /* Follow the chain of issuers for a limited number of steps, because CAs that have signed each
     * other would form a cycle. */
    for (int i = 0; i < sk_X509_num(chain) && !find_issuer(trusted, certificate); i++) {
        certificate = find_issuer(chain, certificate);
        if (!certificate || X509_self_signed(certificate, 0) == 1) {
            break;
        }
        const struct tls_validity ca = validity_of(certificate);
        narrow(&v, &ca);
    }
    sk_X509_pop_free(trusted, X509_free);
    ERR_clear_error();
    return v;
}

enum tls_validity_state tls_validity_state(const struct tls_validity *v, int64_t now_s)
{
    if (v->not_after_s == 0) {
        return TLS_VALID;
    }
    if (now_s >= v->not_after_s) {
        return TLS_EXPIRED;
    }
    if (now_s < v->not_before_s) {
        return TLS_NOT_YET_VALID;
    }
    return now_s >= v->warn_from_s ? TLS_EXPIRES_SOON : TLS_VALID;
}

bool tls_validity_may_replace(const struct tls_validity *current, const struct tls_validity *next,
                              int64_t now_s)
{
    return tls_validity_state(next, now_s) <= TLS_EXPIRES_SOON ||
           tls_validity_state(current, now_s) > TLS_EXPIRES_SOON;
}

char *tls_validity_describe(const struct tls_validity *v, const char *path, int64_t now_s)
{
    enum tls_validity_state state = tls_validity_state(v, now_s);
    if (state == TLS_VALID) {
        return NULL;
    }
    char date[32];
    struct tm tm;
    const time_t when = state == TLS_NOT_YET_VALID ? v->not_before_s : v->not_after_s;
    strftime(date, sizeof(date), "%Y-%m-%d %H:%M:%S UTC", gmtime_r(&when, &tm));
    if (state == TLS_NOT_YET_VALID) {
        return xasprintf("%s: the certificate is not valid before %s; check the clock", path, date);
    }
    return xasprintf("%s: the %scertificate %s on %s; renew it", path,
                     v->is_ended_by_ca ? "intermediate CA's " : "",
                     state == TLS_EXPIRED ? "expired" : "expires", date);
}

bool tls_validity_warning_is_due(struct tls_validity_warning *w, const struct tls_validity *v,
                                 int64_t now_s)
{
    enum tls_validity_state state = tls_validity_state(v, now_s);
    if (state == TLS_VALID ||
        (state == w->state && v->not_after_s == w->not_after_s && now_s - w->warned_s < DAY_S)) {
        return false;
    }
    *w = (struct tls_validity_warning){ state, v->not_after_s, now_s };
    return true;
}
