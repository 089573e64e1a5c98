/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/certificate_status.h"

#include <stdio.h>

#include "common/security/crl.h"
#include "common/security/ocsp.h"

bool certificate_status_is_good(struct revocation_cache *a, bool by_ocsp, X509 *certificate,
                                X509 *issuer, char refusal[CERTIFICATE_REFUSAL_BYTES])
{
    enum revocation_status status = REVOCATION_UNKNOWN;
    const char *no_answer = NULL;
    const char *no_list = NULL;
    if (by_ocsp) {
        status = ocsp_query(a, certificate, issuer, &no_answer);
    }
    if (status == REVOCATION_UNKNOWN) {
        status = crl_look_up(a, certificate, issuer, &no_list);
    }
    if (status == REVOCATION_REVOKED) {
        snprintf(refusal, CERTIFICATE_REFUSAL_BYTES, "TLS: certificate revoked");
    } else if (status == REVOCATION_UNKNOWN) {
        snprintf(refusal, CERTIFICATE_REFUSAL_BYTES,
                 "TLS: certificate refused, it may have been revoked: %s%s%s",
                 no_answer ? no_answer : "", no_answer ? ", and " : "", no_list);
    }
    return status == REVOCATION_NONE;
}
