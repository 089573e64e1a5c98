/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/ocsp.h"

#include <openssl/err.h>
#include <openssl/ocsp.h>
#include <openssl/x509v3.h>

#include "common/xalloc.h"

/* An OpenSSL verify callback that ignores the validity dates of the last certificate in the chain.
 * That certificate is always the issuer, whose dates the TLS handshake has already checked. */
static int on_verified(int ok, X509_STORE_CTX *ctx)
{
    int error = X509_STORE_CTX_get_error(ctx);
    int last = sk_X509_num(X509_STORE_CTX_get0_chain(ctx)) - 1;
    bool is_late = error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID;
    if (!ok && is_late && X509_STORE_CTX_get_error_depth(ctx) == last) {
        X509_STORE_CTX_set_error(ctx, X509_V_OK);
        return 1;
    }
    return ok;
}

/* Returns true if the OCSP response is signed by the issuer, or by a responder to which the issuer
 * has given a certificate for that purpose. */
static bool is_signed(OCSP_BASICRESP *answer, X509 *issuer)
{
    X509_STORE *store = X509_STORE_new();
    STACK_OF(X509) *issuers = sk_X509_new_null();
    xalloc_check(store && issuers);
    xalloc_check(X509_STORE_add_cert(store, issuer) == 1 && sk_X509_push(issuers, issuer));
    X509_STORE_set_verify_cb(store, on_verified);
    bool ok = OCSP_basic_verify(answer, issuers, store, OCSP_PARTIAL_CHAIN) == 1;
    sk_X509_free(issuers);
    X509_STORE_free(store);
    return ok;
}

static enum revocation_status judge(OCSP_BASICRESP *answer, OCSP_CERTID *id, X509 *issuer,
                                    const char **why)
{
    int status = V_OCSP_CERTSTATUS_UNKNOWN;
    ASN1_GENERALIZEDTIME *since = NULL;
    ASN1_GENERALIZEDTIME *until = NULL;
    *why = "the OCSP response is not signed by its CA";
    if (!is_signed(answer, issuer)) {
        return REVOCATION_UNKNOWN;
    }
    *why = "its OCSP responder does not know it";
    if (OCSP_resp_find_status(answer, id, &status, NULL, NULL, &since, &until) != 1) {
        return REVOCATION_UNKNOWN;
    }
    /* Without nextUpdate, a response is valid only at the time of its thisUpdate (RFC 6960,
     * 4.2.2.1). */
    if (OCSP_check_validity(since, until ? until : since, REVOCATION_SKEW_S, -1) != 1) {
        *why = "the OCSP response is expired or not yet valid";
        return REVOCATION_UNKNOWN;
    }
    return status == V_OCSP_CERTSTATUS_GOOD      ? REVOCATION_NONE
           : status == V_OCSP_CERTSTATUS_REVOKED ? REVOCATION_REVOKED
                                                 : REVOCATION_UNKNOWN;
}

/* Decodes an OCSP response. Returns NULL if der is NULL, if it is malformed, or if the responder
 * reported an error. */
static OCSP_BASICRESP *read_answer(BIO *der)
{
    OCSP_RESPONSE *response = der ? d2i_OCSP_RESPONSE_bio(der, NULL) : NULL;
    OCSP_BASICRESP *answer =
        response && OCSP_response_status(response) == OCSP_RESPONSE_STATUS_SUCCESSFUL
            ? OCSP_response_get1_basic(response)
            : NULL;
    OCSP_RESPONSE_free(response);
    return answer;
}

static enum revocation_status ask(struct revocation_cache *a, const char *url, X509 *certificate,
                                  X509 *issuer, const char **why)
{
    enum revocation_status status = REVOCATION_UNKNOWN;
    OCSP_REQUEST *request = OCSP_REQUEST_new();
    OCSP_CERTID *id = OCSP_cert_to_id(NULL, certificate, issuer);
    /* The request takes ownership of id. */
    xalloc_check(request && id && OCSP_request_add0_id(request, id));
    BIO *body = ASN1_item_i2d_mem_bio(ASN1_ITEM_rptr(OCSP_REQUEST), (ASN1_VALUE *)request);
    BIO *der = body ? revocation_cache_query(a, url, body) : NULL;
    OCSP_BASICRESP *answer = read_answer(der);
    *why = "its OCSP responder does not answer";
    if (answer) {
        status = judge(answer, id, issuer, why);
    }
    OCSP_BASICRESP_free(answer);
    BIO_free(der);
    BIO_free(body);
    OCSP_REQUEST_free(request);
    ERR_clear_error();
    return status;
}

enum revocation_status ocsp_query(struct revocation_cache *a, X509 *certificate, X509 *issuer,
                                  const char **why)
{
    enum revocation_status status = REVOCATION_UNKNOWN;
    STACK_OF(OPENSSL_STRING) *urls = X509_get1_ocsp(certificate);
    *why = "it names no OCSP responder";
    for (int i = 0; i < sk_OPENSSL_STRING_num(urls) && status == REVOCATION_UNKNOWN; i++) {
        status = ask(a, sk_OPENSSL_STRING_value(urls, i), certificate, issuer, why);
    }
    X509_email_free(urls);
    return status;
}
