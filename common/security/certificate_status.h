/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_CERTIFICATE_STATUS_H
#define COMMON_SECURITY_CERTIFICATE_STATUS_H

/*
 * Checks by CRL or OCSP whether a certificate has been revoked. The check fails closed: a
 * certificate whose status is unknown is rejected. A call can block for seconds.
 */
#include <stdbool.h>

#include "common/security/revocation_cache.h"

enum { CERTIFICATE_REFUSAL_BYTES = 200 };

/* Returns true if the certificate is known not to be revoked. Otherwise returns false, and writes
 * the TLS error message to refusal. If by_ocsp is true, the check tries OCSP first and falls back
 * to CRLs; otherwise it uses only CRLs. */
bool certificate_status_is_good(struct revocation_cache *a, bool by_ocsp, X509 *certificate,
                                X509 *issuer, char refusal[CERTIFICATE_REFUSAL_BYTES]);

#endif
